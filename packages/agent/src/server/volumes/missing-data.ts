// SPDX-License-Identifier: MPL-2.0
// Notices that a volume lacks its data. Its record keeps that, since the evidence is garbage collected. Pure.

import { type Allocation, hostVolumeStates } from '@serai/api';
import { hasWrittenTo, isBeingDeleted, isSystemLike, newVolumeDetail } from '#model';
import { activeRelocation, type BackupSourceRow, type StateReader } from '#state';
import {
  belongToDifferentGroups,
  hasSameName,
  isPerNode,
  lastUserOf,
  type Source,
  usersOn,
} from './sources.ts';

/** Milliseconds for which a start is examined. What happens to other volumes later says nothing about it. */
const recentStartMs = 3_600_000;

/** A task's report that its start creates a Docker volume. */
interface Creation {
  /** In Unix nanoseconds. */
  readonly time: number;
  /** Whether that task had run before, and so had the volume. */
  readonly isRestart: boolean;
}

/** An allocation's latest start on a volume, and the volumes with the same name. */
interface Start {
  readonly alloc: Allocation;
  readonly creation: Creation | undefined;
  readonly sameName: readonly Source[];
}

/** Returns the change to a volume's record if it has vanished, has reappeared, or a job has started on it empty. */
export function missingDataChange(
  state: StateReader,
  source: Source,
  { all, nowMs }: { readonly all: readonly Source[]; readonly nowMs: number },
): Partial<BackupSourceRow> | undefined {
  const { row, nodeId, mode } = source;
  if (row.ReplicaOf) return undefined;
  const isMissing = hasVanished(state, source);
  if (isMissing !== Boolean(row.MissingSinceMs)) return { MissingSinceMs: isMissing ? nowMs : 0 };

  const users = mode === 'off' ? [] : usersOn(state, row, nodeId);
  for (const alloc of users) {
    const creation = lastCreation(alloc, row);
    const SinceMs = (creation?.time ?? alloc.CreateTime) / 1e6;
    if (SinceMs <= (row.EmptyStart?.SinceMs ?? 0) || nowMs - SinceMs > recentStartMs) continue;
    const sameName = all.filter((other) => hasSameName(other.row, row));
    const FormerNodeID = formerNodeId(state, { ...source, users }, { alloc, creation, sameName });
    if (FormerNodeID !== undefined) return { EmptyStart: { JobID: alloc.JobID, SinceMs, FormerNodeID } };
  }
  return undefined;
}

const tasksOf = ({ TaskStates }: Allocation) => Object.values(TaskStates ?? {});

/** Returns the latest task event of an allocation that reports the creation of this Docker volume. */
function lastCreation(alloc: Allocation, { Kind, Name }: BackupSourceRow): Creation | undefined {
  if (Kind !== 'docker') return undefined;
  const creations = tasksOf(alloc).flatMap((task) => {
    const events = task.Events ?? [];
    const at = events.findLastIndex(({ Details }) => Details?.[newVolumeDetail] === Name);
    const event = events[at];
    if (!event) return [];
    return { time: event.Time, isRestart: events.slice(0, at).some(({ Type }) => Type === 'Started') };
  });
  return creations.sort((a, b) => b.time - a.time)[0];
}

/** Whether a node lacks its dynamic host volume, such as after restoring a snapshot from before the deletion. */
function hasVanished(state: StateReader, { row, nodeId, volume, users }: Source): boolean {
  const node = state.node(nodeId);
  if (!volume || node?.Status !== 'ready' || node.HostVolumes?.[row.Name] || users.length === 0) return false;
  return (
    volume.State !== hostVolumeStates.pending && !isBeingDeleted(volume) && !activeRelocation(state, row.ID)
  );
}

/** If an allocation started without its earlier data, returns the node that has it, or '' if it was deleted. */
function formerNodeId(
  state: StateReader,
  source: Source,
  { alloc, creation, sameName }: Start,
): string | undefined {
  const { row, users } = source;
  const isEarlier = (time: string, ns: number): boolean =>
    Date.parse(time) > 0 && Date.parse(time) < ns / 1e6;
  const writers = users.filter((each) => each.CreateIndex < alloc.CreateIndex && hasWrittenTo(each, row));
  const hadBackup = row.Backups.some(({ Time }) => isEarlier(Time, creation?.time ?? alloc.CreateTime));

  if (creation && users.some((each) => each.CreateIndex >= alloc.CreateIndex && hasWrittenTo(each, row))) {
    const hasEnded = (each: Allocation): boolean =>
      tasksOf(each).every((task) => isEarlier(task.FinishedAt, creation.time));
    if (hadBackup || creation.isRestart || writers.some(hasEnded)) return '';
    const former = sameName.find(
      (other) =>
        (lastUserOf(other)?.CreateIndex ?? Infinity) < alloc.CreateIndex &&
        !belongToDifferentGroups(state, other, source),
    );
    if (former && !isPerNode(source)) return former.nodeId;
  }

  // Without a creation event, as for host volumes, the evidence is an instance's first start on another machine.
  if (hadBackup || writers.length > 0 || row.Generation > 0 || !hasWrittenTo(alloc, row)) return undefined;
  const [previous] = state
    .allocsIncludingPurged(row.Namespace, alloc.JobID)
    .filter(
      (each) => each.Name === alloc.Name && each.CreateIndex < alloc.CreateIndex && hasWrittenTo(each, row),
    )
    .sort((a, b) => b.CreateIndex - a.CreateIndex);
  if (!previous || previous.NodeName === alloc.NodeName || isSystemLike(alloc.Job?.Type ?? ''))
    return undefined;

  const node = state.node(previous.NodeID);
  const isGivenUp =
    row.Kind === 'host'
      ? !node?.HostVolumes?.[row.Name]
      : !node && sameName.some((other) => other.row.NodeID === '');
  return isGivenUp ? undefined : previous.NodeID;
}
