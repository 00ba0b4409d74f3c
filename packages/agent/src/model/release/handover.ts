// SPDX-License-Identifier: MPL-2.0
// Which allocations may run side by side on one node, with the same static ports or single-writer volumes. Pure.

import type { Allocation, Node, TaskGroup } from '@serai/api';
import { findTaskGroup } from '../alloc.ts';
import { usesClusterNetwork } from '../cluster-network.ts';
import { hasImageVolume } from './created-volumes.ts';
import { runsOnce } from './release.ts';

/** The node attribute of clients that move ports between allocations, and let them share single-writer volumes. */
export const handoverAttribute = 'serai.handover';

/** The values of `handover` in an `update` block. */
export const handoverModes = { ports: 'ports', withVolumes: 'ports_and_volumes' } as const;

/** An allocation, or one that is about to be placed. */
type Instance = Pick<Allocation, 'Job' | 'TaskGroup' | 'Name'>;

const groupOf = ({ Job, TaskGroup: name }: Instance): TaskGroup | undefined => findTaskGroup(Job, name);

/** Whether a group's old and new allocations may both write to its volumes, which works only on one node. */
export const handsOverVolumes = (group: TaskGroup | undefined): boolean =>
  group?.Update?.Handover === handoverModes.withVolumes;

/** Whether a group's new allocations start beside the old ones on their nodes. An image's volume may be a database's. */
export function handsOver(group: TaskGroup | undefined): boolean {
  if (!group?.Update?.Handover || runsOnce(group)) return false;
  return handsOverVolumes(group) || !hasImageVolume(group);
}

/** Names alone are ambiguous, since both a job's ID and a group's name may contain dots. */
const isSameInstance = (a: Instance, b: Instance): boolean =>
  a.Name === b.Name && a.Job?.ID === b.Job?.ID && a.Job?.Namespace === b.Job?.Namespace;

/** Whether `next` may start beside `old` on its node, with the same ports. Only the cluster network can move them. */
export function takesOverFrom(next: Instance, old: Instance, node: Node | undefined): boolean {
  return (
    Boolean(node?.Attributes?.[handoverAttribute]) &&
    isSameInstance(next, old) &&
    handsOver(groupOf(next)) &&
    [next, old].every((each) => usesClusterNetwork(groupOf(each)))
  );
}

/** Whether `next` may write to the single-writer volumes that `other` has on a node. */
export function sharesVolumesWith(next: Instance, other: Instance): boolean {
  if (isRunBeside(next, other) || isRunBeside(other, next)) return true;
  return isSameInstance(next, other) && handsOverVolumes(groupOf(next));
}

function isRunBeside({ Job: run, TaskGroup: service }: Instance, other: Instance): boolean {
  if (!run?.OneOffMode || run.Namespace !== other.Job?.Namespace) return false;
  const isOfProject = run.ParentID === (other.Job.ParentID || other.Job.ID);
  return isOfProject && (run.OneOffMode.SharesVolumes === 'all' || service !== other.TaskGroup);
}
