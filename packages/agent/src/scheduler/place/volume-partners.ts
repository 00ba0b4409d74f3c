// SPDX-License-Identifier: MPL-2.0
// Finds the nodes on which a new volume suits all groups that share it. The first of them to be placed decides for all.

import type { Allocation, Job, Node, TaskGroup } from '@serai/api';
import { nodeRefusal } from '../feasible/group-checks.ts';
import { createdVolumeRule } from '../feasible/host-volumes.ts';
import type { StateView } from '../fleet/state-view.ts';
import type { GroupFit } from './fit.ts';
import type { Proposal } from './proposal.ts';

const createdVolumes = ({ Volumes }: TaskGroup): string[] =>
  Object.values(Volumes ?? {}).flatMap(({ Create, PerAlloc, Source }) => (Create && !PerAlloc ? Source : []));

/** Returns a group and those that must be on its node, because they share volumes with it or with one another. */
function partnersOf(job: Job, group: TaskGroup): TaskGroup[] {
  const partners = new Map([[group.Name, group]]);
  for (const partner of partners.values()) {
    const names = new Set(createdVolumes(partner));
    for (const other of job.TaskGroups ?? [])
      if (other.Count > 0 && createdVolumes(other).some((name) => names.has(name)))
        partners.set(other.Name, other);
  }
  return [...partners.values()];
}

interface Placing {
  readonly state: StateView;
  readonly proposal: Proposal;
  readonly fitOf: (group: TaskGroup) => GroupFit;
}

/** Returns a test for the nodes that can run a group's partners too, or undefined if it has none or no choice. */
export function suitsVolumePartners(
  job: Job,
  group: TaskGroup,
  { state, proposal, fitOf }: Placing,
): ((node: Node) => boolean) | undefined {
  const own = createdVolumes(group);
  if (own.length === 0 || state.hostVolumesOf?.(job.Namespace).some(({ Name }) => own.includes(Name)))
    return undefined;
  const groups = partnersOf(job, group);
  if (groups.length === 1) return undefined;
  const placed = [...proposal.placed()].map(([, alloc]) => alloc);
  const rules = groups.flatMap((each) => [
    nodeRefusal(job, each),
    createdVolumeRule(state, { job, group: each, name: `${job.ID}.${each.Name}[0]` }, placed),
  ]);
  const fits = groups.map((each) => [each, fitOf(each)] as const);
  const isOurs = ({ JobID, Namespace }: Allocation): boolean =>
    JobID === job.ID && Namespace === job.Namespace;
  return (node) => {
    const row = proposal.fleet.rowOf(node.ID);
    if (row === undefined || rules.some((refuse) => refuse(node) !== undefined)) return false;
    const running = proposal.allocsOf(row).filter(isOurs);
    let cpu = (proposal.fleet.cpuTotal[row] ?? 0) - (proposal.cpuUsed[row] ?? 0);
    let memory = (proposal.fleet.memoryTotal[row] ?? 0) - (proposal.memoryUsed[row] ?? 0);
    for (const [{ Name, Count }, fit] of fits) {
      const missing = Math.max(0, Count - running.filter(({ TaskGroup: name }) => name === Name).length);
      if (missing > 0 && fit.exhausted(row) !== undefined) return false;
      cpu -= missing * fit.cpuOn(row);
      memory -= missing * fit.memory;
    }
    return cpu >= 0 && memory >= 0;
  };
}
