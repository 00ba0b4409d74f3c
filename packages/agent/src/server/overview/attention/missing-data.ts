// SPDX-License-Identifier: MPL-2.0
// Attention issues for data that is not where its job is: it stayed on another node, or its node no longer has it.

import { type Allocation, hostVolumeStates } from '@serai/api';
import { shellQuote } from '#base';
import { hasWrittenTo, isBeingDeleted, isSystemLike, isTerminal, volumeGeneration } from '#model';
import { activeRelocation, type StateReader, volumeNodeId } from '#state';
import { isNamesake, isPerNode, labelOf, type Source } from '../../volumes/sources.ts';
import { cacheAdvice } from '../placement/unavailable-volume.ts';
import type { Issue } from './issue.ts';
import { outageGraceMs } from './serving.ts';

/** Milliseconds for which a start without the earlier data is reported. */
const emptyStartMs = 24 * 3_600_000;

const subjectOf = ({ row }: Source) =>
  ({ object: 'backup', severity: 'high', namespace: row.Namespace, id: row.ID, name: row.Name }) as const;

/** Reports an instance that has started on this volume after it wrote to one of that name on another node. */
export function emptyStartIssues(state: StateReader, source: Source): Issue[] {
  const { row, nodeId, users, mode } = source;
  if (mode === 'off' || row.ReplicaOf || volumeGeneration(row) > 0) return [];
  const user = users.find((alloc) => !isTerminal(alloc) && hasWrittenTo(alloc, row));
  if (!user?.Job || isSystemLike(user.Job.Type)) return [];

  const writers = state
    .allocsByJob(row.Namespace, user.JobID)
    .filter((alloc) => (alloc.Name === user.Name || alloc.NodeID === nodeId) && hasWrittenTo(alloc, row))
    .sort((a, b) => a.CreateIndex - b.CreateIndex);
  const first = writers.find(({ NodeID }) => NodeID === nodeId) ?? user;
  const previous = writers.findLast(({ CreateIndex }) => CreateIndex < first.CreateIndex);
  const formerId = formerNodeId(state, source, { first, previous });
  const sinceMs = first.CreateTime / 1e6;
  // An older backup shows that the volume was in use before, by allocations that have been garbage collected.
  if (!formerId || row.Backups.some(({ Time }) => Date.parse(Time) < sinceMs)) return [];

  return [
    {
      ...subjectOf(source),
      kind: 'volume-left-behind',
      what: `Job ${user.JobID} has started without the data of ${labelOf(row)}`,
      why: `it moved to another node, and what it wrote before stayed on node ${formerId.slice(0, 8)}`,
      next: `stop the job, and copy that data over or restore its backup. ${cacheAdvice}`,
      command: `serai job allocs -namespace=${row.Namespace} ${shellQuote(user.JobID)}`,
      sinceMs,
      goneMs: sinceMs + emptyStartMs,
    },
  ];
}

/** Returns the node with an instance's earlier data, unless somebody has deleted that or given it up. */
function formerNodeId(
  state: StateReader,
  source: Source,
  { first, previous }: { readonly first: Allocation; readonly previous: Allocation | undefined },
): string | undefined {
  const { row } = source;
  const records = state
    .volumeRecords(row.Namespace, row.Name)
    .filter((other) => isNamesake(other, row))
    .filter(({ LastUser: last }) => last?.JobID === first.JobID && last.TaskGroup === first.TaskGroup);
  if (!previous) {
    const older = records.find(({ LastUser }) => (LastUser?.CreateIndex ?? 0) < first.CreateIndex);
    return older && !row.Samples && !isPerNode(source) ? volumeNodeId(state, older) : undefined;
  }

  const isGivenUp =
    row.Kind === 'host'
      ? !state.node(previous.NodeID)?.HostVolumes?.[row.Name]
      : records.some(
          ({ NodeID, LastUser }) => NodeID === '' && LastUser?.CreateIndex === previous.CreateIndex,
        );
  return isGivenUp ? undefined : previous.NodeID;
}

/** Reports a dynamic host volume that its node lacks, such as after restoring a snapshot from before its deletion. */
export function vanishedVolumeIssues(state: StateReader, source: Source): Issue[] {
  const { row, nodeId, volume, users } = source;
  const node = state.node(nodeId);
  if (!volume || node?.Status !== 'ready' || node.HostVolumes?.[row.Name] || users.length === 0) return [];
  if (volume.State === hostVolumeStates.pending || isBeingDeleted(volume)) return [];
  if (row.ReplicaOf || activeRelocation(state, row.ID)) return [];

  const hasBackup = row.Backups.length > 0;
  const sinceMs = volume.ModifyTime / 1e6;
  return [
    {
      ...subjectOf(source),
      kind: 'volume-lost',
      what: `The data of ${labelOf(row)} is gone from its node`,
      why: `the node no longer offers that volume, so no job can start on it${hasBackup ? '' : ', and it has no backup'}`,
      next: `if its disk is not mounted, mount it and restart the agent. Otherwise ${hasBackup ? 'restore its last backup' : 'start without its data'}`,
      command: `serai volume restore -namespace=${row.Namespace} ${hasBackup ? '' : '-backup=empty '}${row.ID.slice(0, 8)}`,
      sinceMs,
      fromMs: sinceMs + outageGraceMs,
    },
  ];
}
