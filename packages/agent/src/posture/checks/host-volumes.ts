// SPDX-License-Identifier: MPL-2.0
// The security check of host volumes.

import { posix } from 'node:path';
import type { AgentFacts, HostVolume } from '@serai/api';
import { controlsHost, exposureOfPath } from '#base';
import type { CheckFinding, SecurityCheck } from '../check.ts';

function staticFindings({ Name: agent, Volumes, DataDir }: AgentFacts): CheckFinding[] {
  return (Volumes ?? []).flatMap(({ Name, Path, ReadOnly }) => {
    const path = Path.replace(/\/$/, '');
    const finding = (problem: string, fix: string): CheckFinding[] => [
      { where: `agent ${agent}`, what: `host volume "${Name}" is ${Path}, ${problem}`, fix },
    ];
    const remove = `remove host_volume "${Name}" or give it a dedicated directory; read_only does not help`;
    const exposed = exposureOfPath(path, DataDir);
    if (exposed) return finding(exposed, remove);
    return !ReadOnly && controlsHost(path)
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
    controlsHost(each) ? 'a system directory' : exposureOfPath(each, agent.DataDir);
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
