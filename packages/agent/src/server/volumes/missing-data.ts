// SPDX-License-Identifier: MPL-2.0
// Notices that a volume lacks its data. Its record keeps that, since the evidence is garbage collected. Pure.

import { type Allocation, hostVolumeStates } from '@serai/api';
import { hasWrittenTo, isBeingDeleted, isSystemLike, newVolumeDetail, volumeGeneration } from '#model';
import { activeRelocation, type BackupSourceRow, type StateReader } from '#state';
import { areRivals, isNamesake, isPerNode, lastUserOf, type Source, usersOn } from './sources.ts';

/** Milliseconds for which a new allocation is examined. What happens to other volumes later says nothing about it. */
const newAllocMs = 3_600_000;

/** Returns what a volume's record should newly say about missing data, if anything. */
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
    const { JobID, CreateIndex, CreateTime } = alloc;
    if (CreateIndex <= (row.EmptyStart?.CreateIndex ?? 0) || nowMs - CreateTime / 1e6 > newAllocMs) continue;
    const namesakes = all.filter((other) => isNamesake(other.row, row));
    const FormerNodeID = formerNodeId(state, { ...source, users }, { alloc, namesakes });
    if (FormerNodeID !== undefined) return { EmptyStart: { JobID, CreateIndex, CreateTime, FormerNodeID } };
  }
  return undefined;
}

/** Whether a node lacks its dynamic host volume, such as after restoring a snapshot from before the deletion. */
function hasVanished(state: StateReader, { row, nodeId, volume, users }: Source): boolean {
  const node = state.node(nodeId);
  if (!volume || node?.Status !== 'ready' || node.HostVolumes?.[row.Name] || users.length === 0) return false;
  return (
    volume.State !== hostVolumeStates.pending && !isBeingDeleted(volume) && !activeRelocation(state, row.ID)
  );
}

/** Returns the node with the data that an allocation has started without, or '' if that data was deleted. */
function formerNodeId(
  state: StateReader,
  source: Source,
  { alloc, namesakes }: { readonly alloc: Allocation; readonly namesakes: readonly Source[] },
): string | undefined {
  const { row, users } = source;
  const isEarlier = (time: string, ns: number): boolean =>
    Date.parse(time) > 0 && Date.parse(time) < ns / 1e6;
  const tasksOf = ({ TaskStates }: Allocation) => Object.values(TaskStates ?? {});
  const creation = tasksOf(alloc)
    .flatMap(({ Events }) => Events ?? [])
    .find(({ Details }) => row.Kind === 'docker' && Details?.[newVolumeDetail] === row.Name);
  const writers = users.filter((each) => each.CreateIndex < alloc.CreateIndex && hasWrittenTo(each, row));
  const hadBackup = row.Backups.some(({ Time }) => isEarlier(Time, alloc.CreateTime));

  if (creation && users.some((each) => each.CreateIndex >= alloc.CreateIndex && hasWrittenTo(each, row))) {
    const hasEnded = (each: Allocation): boolean =>
      tasksOf(each).every((task) => isEarlier(task.FinishedAt, creation.Time));
    if (hadBackup || writers.some(hasEnded)) return '';
    const former = namesakes.find(
      (other) =>
        (lastUserOf(other)?.CreateIndex ?? Infinity) < alloc.CreateIndex && !areRivals(state, other, source),
    );
    if (former && !isPerNode(source)) return former.nodeId;
  }

  // Host volumes and nodes before 0.6.0 report no creation, but an instance's first start on another machine shows.
  if (hadBackup || writers.length > 0 || volumeGeneration(row) > 0 || !hasWrittenTo(alloc, row))
    return undefined;
  const [previous] = state
    .allocsByJob(row.Namespace, alloc.JobID)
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
      : !node && namesakes.some((other) => other.row.NodeID === '');
  return isGivenUp ? undefined : previous.NodeID;
}
