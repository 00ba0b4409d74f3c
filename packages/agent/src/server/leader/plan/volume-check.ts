// SPDX-License-Identifier: MPL-2.0
// The plan applier's volume check. If two plans give one volume to two writers, the later one is rejected.

import type { Allocation, Job } from '@serai/api';
import { findTaskGroup, type Plan } from '#model';
import { csiRule, hostVolumeError } from '#scheduler';
import type { StateReader } from '#state';

type Changes = Pick<Plan, 'nodeUpdate' | 'nodeAllocation' | 'nodePreemptions'>;

/**
 * Whether the host and CSI volumes that a scheduler plan's new allocations need on a node are still available when the
 * leader applies the plan, since another plan may have taken them.
 */
export function volumesAreFree(
  state: StateReader,
  changes: Changes,
  { nodeId, job }: { readonly nodeId: string; readonly job: Job | null },
): boolean {
  if (state.count('hostVolumes') === 0 && state.count('csiVolumes') === 0 && !hasAccessModes(job))
    return true;
  const planned = changes.nodeAllocation.get(nodeId) ?? [];
  const added = planned.filter(({ ID }) => !state.alloc(ID));
  const node = state.node(nodeId);
  if (!node || !added.some((alloc) => findTaskGroup(alloc.Job ?? job, alloc.TaskGroup)?.Volumes)) return true;
  const gone = new Set(
    [...(changes.nodeUpdate.get(nodeId) ?? []), ...(changes.nodePreemptions.get(nodeId) ?? [])].map(
      ({ ID }) => ID,
    ),
  );
  const isGone = goneIn(changes);
  const others: Allocation[] = state.allocsByNode(nodeId).filter(({ ID }) => !gone.has(ID));
  for (const alloc of added) {
    const of = alloc.Job ?? job;
    const group = findTaskGroup(of, alloc.TaskGroup);
    if (!of || !group?.Volumes) continue;
    const user = { job: of, group, name: alloc.Name };
    const refuseCsi = csiRule(state, user, { placed: [], isGone });
    if ((refuseCsi?.(node, others) ?? hostVolumeError(state, user, { node, others })) !== undefined)
      return false;
    others.push({ ...alloc, Job: of });
  }
  return true;
}

/** Returns a test for allocations that the plan stops on any node, since one plan can move a volume between nodes. */
function goneIn({ nodeUpdate, nodePreemptions }: Changes): (alloc: Allocation) => boolean {
  const ids = new Set([...nodeUpdate.values(), ...nodePreemptions.values()].flat().map(({ ID }) => ID));
  return ({ ID }) => ids.has(ID);
}

function hasAccessModes(job: Job | null): boolean {
  return (job?.TaskGroups ?? []).some((group) =>
    Object.values(group.Volumes ?? {}).some(({ AccessMode, Type }) => Type === 'host' && AccessMode !== ''),
  );
}
