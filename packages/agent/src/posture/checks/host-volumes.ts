// SPDX-License-Identifier: MPL-2.0
// The security check of host volumes.

import { posix } from 'node:path';
import type { AgentFacts, HostVolume } from '@serai/api';
import type { CheckFinding, SecurityCheck } from '../check.ts';

/** Directories that give control of a machine to whoever can write there. */
const systemDirectory =
  /^\/(dev|home|opt|usr|usr\/local|var\/spool)$|^\/(boot|sys|(usr\/(local\/)?)?(s?bin|lib(32|64|exec)?)|opt\/cni|var\/spool\/cron)(\/|$)/;
/** The parts of /etc that decide what runs as root, and who may log in. */
const systemConfiguration =
  /^\/etc\/(cron[\w.]*|sudoers(\.d)?|systemd|init\.d|profile(\.d)?|ld\.so[\w.]*|pam\.d|security|udev|apt|passwd|group|docker|cni)(\/|$)/;
/** Sockets of container runtimes, which a read-only mount does not restrict. */
const runtimeSocket = /(docker|containerd|podman|crio)\.sock$/;
/** Paths with credentials, sockets of container runtimes or the data of all containers. Reading them is enough. */
const privatePaths = [
  ...[
    '/etc/shadow',
    '/etc/ssh',
    '/etc/serai.d',
    '/var/lib/docker',
    '/var/lib/containers',
    '/var/lib/containerd',
  ],
  ...['/run', '/var/run'].flatMap((run) =>
    ['docker.sock', 'containerd', 'podman'].map((name) => `${run}/${name}`),
  ),
];

const isSystemPath = (path: string): boolean =>
  systemDirectory.test(path) || systemConfiguration.test(path) || path.startsWith('/proc/');

const overlaps = (a: string, b: string): boolean =>
  `${a}/`.startsWith(`${b}/`) || `${b}/`.startsWith(`${a}/`);

/** Returns what a task gains by reading a path, or undefined if that is harmless. */
function exposure(path: string, dataDir: string | undefined): string | undefined {
  if (runtimeSocket.test(path)) return 'which controls the container runtime';
  if (dataDir && overlaps(path, dataDir)) return "which exposes the agent's data directory";
  if (/^\/proc($|\/\d+(\/|$))/.test(path)) return 'which exposes the environment and files of other tasks';
  const exposed = /^\/root$|\/(\.ssh|containerd|\.config\/serai)(\/|$)|\/\.config$/.test(path)
    ? path
    : privatePaths.find((each) => overlaps(path, each));
  return exposed ? `which exposes ${exposed}` : undefined;
}

function staticFindings({ Name: agent, Volumes, DataDir }: AgentFacts): CheckFinding[] {
  return (Volumes ?? []).flatMap(({ Name, Path, ReadOnly }) => {
    const path = Path.replace(/\/$/, '');
    const finding = (problem: string, fix: string): CheckFinding[] => [
      { where: `agent ${agent}`, what: `host volume "${Name}" is ${Path}, ${problem}`, fix },
    ];
    const remove = `remove host_volume "${Name}" or give it a dedicated directory; read_only does not help`;
    const exposed = exposure(path, DataDir);
    if (exposed) return finding(exposed, remove);
    return !ReadOnly && isSystemPath(path)
      ? finding('and writable', `host_volume "${Name}" { read_only = true }, or a dedicated directory`)
      : [];
  });
}

function dynamicFindings(
  { ID, Name, Namespace, HostPath, PluginID }: HostVolume,
  agent: AgentFacts | undefined,
): CheckFinding[] {
  if (!agent || HostPath === '') return [];
  const path = posix.normalize(HostPath).replace(/\/$/, '');
  // Plugins create dedicated directories, by default inside the data directory.
  if (PluginID !== '' && (path.endsWith(`/${ID}`) || path.includes('/host_volumes/'))) return [];
  const problemOf = (each: string): string | undefined =>
    isSystemPath(each) ? 'a system directory' : exposure(each, agent.DataDir);
  // Only the node can resolve symbolic links.
  const target = agent.DynamicVolumes?.find((volume) => volume.Name === Name)?.Path;
  const ofTarget = target && problemOf(target.replace(/\/$/, ''));
  const problem = problemOf(path) ?? (ofTarget && `a link to ${target}, ${ofTarget}`);
  if (!problem) return [];
  return [
    {
      where: `agent ${agent.Name}`,
      what: `dynamic host volume "${Name}" (${Namespace}) is ${HostPath}, ${problem}`,
      fix: `use a dedicated directory, and delete this volume; to see what uses it: serai volume status -namespace=${Namespace} ${ID}`,
    },
  ];
}

/** The security check for host volumes that give tasks control of their machine or its secrets. */
export const hostVolumeCheck: SecurityCheck = {
  id: 'host-volume-machine',
  severity: 'high',
  title: 'No host volume exposes system directories',
  why: 'a task that mounts one can control the machine or read its secrets',
  find: ({ agents, hostVolumes = [] }) => {
    const byNode = new Map(agents.map((agent) => [agent.NodeID, agent]));
    return [
      ...agents.flatMap(staticFindings),
      ...hostVolumes.flatMap((volume) => dynamicFindings(volume, byNode.get(volume.NodeID))),
    ];
  },
};
