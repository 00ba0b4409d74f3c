// SPDX-License-Identifier: MPL-2.0
// Which allocations may run side by side on one node, with the same static ports or single-writer volumes. Pure.

import { type Allocation, type Node, type TaskGroup, type WrittenVolume, writtenVolumes } from '@serai/api';
import { findTaskGroup } from '../alloc.ts';
import { usesClusterNetwork } from '../cluster-network.ts';
import { isNomadNode } from '../node-class.ts';
import { hasImageVolume } from './created-volumes.ts';
import { runsOnce } from './release.ts';
import { multiWriterMode, solelyWrittenVolume } from './volume-writers.ts';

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
  return handsOverVolumes(group) || !(hasImageVolume(group) || solelyWrittenVolume(group));
}

/** Whether two allocations are the same replica of the same job. The name alone is ambiguous, since IDs may contain dots. */
const isSameInstance = (a: Instance, b: Instance): boolean =>
  a.Name === b.Name && a.Job?.ID === b.Job?.ID && a.Job?.Namespace === b.Job?.Namespace;

/** Whether `next` may start beside `old` on its node, with the same ports. Only the cluster network can move ports. */
export function takesOverFrom(next: Instance, old: Instance, node: Node | undefined): boolean {
  return (
    !isNomadNode(node) &&
    isSameInstance(next, old) &&
    handsOver(groupOf(next)) &&
    [next, old].every((each) => usesClusterNetwork(groupOf(each)))
  );
}

/** Whether `next` may write to the single-writer volumes that `other` has on a node. */
export function sharesVolumesWith(next: Instance, other: Instance): boolean {
  if (isOneOffSharingWith(next, other) || isOneOffSharingWith(other, next)) return true;
  return (
    (isSameInstance(next, other) && handsOverVolumes(groupOf(next))) || isSharedInOneVersion(next, other)
  );
}

/**
 * Whether a job's update begins or ends the sharing of volumes between two of its allocations. One of the two versions
 * declares them safe side by side, so the other version's exclusive claim does not keep its successor out.
 */
function isSharedInOneVersion(next: Instance, other: Instance): boolean {
  if (next.Job?.ID !== other.Job?.ID || next.Job?.Namespace !== other.Job?.Namespace) return false;
  const group = groupOf(next);
  if (next.TaskGroup === other.TaskGroup && !group?.Update?.Surge && !handsOver(group)) return false;

  const written = (job: Instance['Job'], { TaskGroup: name }: Instance): readonly WrittenVolume[] => {
    const found = findTaskGroup(job, name);
    return found ? writtenVolumes(found) : [];
  };
  const isSame = (a: WrittenVolume, b: WrittenVolume): boolean => a.kind === b.kind && a.name === b.name;
  const isSharedIn = (job: Instance['Job'], volume: WrittenVolume): boolean =>
    [next, other].every((each) =>
      written(job, each).some((use) => isSame(use, volume) && use.mode === multiWriterMode),
    );

  const common = written(next.Job, next).filter((own) =>
    written(other.Job, other).some((use) => isSame(use, own)),
  );
  return (
    common.length > 0 &&
    common.every((volume) => isSharedIn(next.Job, volume) || isSharedIn(other.Job, volume))
  );
}

/** Whether an allocation is a one-off run that may share the volumes of another allocation of its project. */
function isOneOffSharingWith({ Job: run, TaskGroup: service }: Instance, other: Instance): boolean {
  if (!run?.OneOffMode || run.Namespace !== other.Job?.Namespace) return false;
  const isOfProject = run.ParentID === (other.Job.ParentID || other.Job.ID);
  return isOfProject && (run.OneOffMode.SharesVolumes === 'all' || service !== other.TaskGroup);
}
