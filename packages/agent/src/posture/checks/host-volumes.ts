// SPDX-License-Identifier: MPL-2.0
// The security check of static host volumes.

import type { AgentFacts } from '@serai/api';
import type { CheckFinding, SecurityCheck } from '../check.ts';

/** Directories that give control of a machine to whoever can write there. */
const systemDirectory = /^\/(boot|proc|sys|dev|usr|bin|sbin|lib|home)$/;
/** Sockets of container runtimes, which a read-only mount does not restrict. */
const runtimeSocket = /(docker|containerd|podman|crio)\.sock$/;
/** Paths with credentials, sockets of container runtimes or the data of all containers. Reading them is enough. */
const privatePaths = [
  ...['/etc/shadow', '/var/lib/docker', '/var/lib/containers', '/var/lib/containerd'],
  ...['/run', '/var/run'].flatMap((run) =>
    ['docker.sock', 'containerd', 'podman'].map((name) => `${run}/${name}`),
  ),
];

const overlaps = (a: string, b: string): boolean =>
  `${a}/`.startsWith(`${b}/`) || `${b}/`.startsWith(`${a}/`);

function volumeFindings({ Name: agent, Volumes, DataDir }: AgentFacts): CheckFinding[] {
  return (Volumes ?? []).flatMap(({ Name, Path, ReadOnly }) => {
    const path = Path.replace(/\/$/, '');
    const finding = (problem: string, fix: string): CheckFinding[] => [
      { where: `agent ${agent}`, what: `host volume "${Name}" is ${Path}, ${problem}`, fix },
    ];
    const remove = `remove host_volume "${Name}" or give it a dedicated directory; read_only does not help`;
    if (runtimeSocket.test(path)) return finding('which controls the container runtime', remove);
    if (DataDir && overlaps(path, DataDir))
      return finding("which exposes the agent's data directory", remove);
    const exposed = /^\/root$|\/(\.ssh|containerd)(\/|$)/.test(path)
      ? path
      : privatePaths.find((each) => overlaps(path, each));
    if (exposed) return finding(`which exposes ${exposed}`, remove);
    return !ReadOnly && systemDirectory.test(path)
      ? finding('and writable', `host_volume "${Name}" { read_only = true }, or a dedicated directory`)
      : [];
  });
}

/** The security check for static host volumes that give tasks control of their machine or its secrets. */
export const hostVolumeCheck: SecurityCheck = {
  id: 'host-volume-machine',
  severity: 'high',
  title: 'No host volume exposes system directories',
  why: 'a task that mounts one can control the machine or read its secrets',
  find: ({ agents }) => agents.flatMap(volumeFindings),
};
