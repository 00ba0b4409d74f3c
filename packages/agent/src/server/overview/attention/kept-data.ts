// SPDX-License-Identifier: MPL-2.0
// The data of a volume that is kept until someone decides: a diverged copy, the backup from before a shrink, the
// remains of a deletion, and the backups of a lost volume.

import type { HostVolume } from '@serai/api';
import { hasIncompleteFiles, isBeingDeleted, isSystemLike } from '#model';
import { activeRelocation, type BackupSourceRow, type StateReader } from '#state';
import { shrinksOf } from '../../backup/records.ts';
import { hasIntactSibling } from '../../volumes/replicas/replica-set.ts';
import { groupsUsing, hasSameName, labelOf, type Source } from '../../volumes/sources.ts';
import type { Issue } from './issue.ts';
import { ofKind } from './kinds.ts';
import { volumeSubject } from './volume-subject.ts';

/** Milliseconds after which a volume's unconfirmed deletion is reported. */
const slowDeletionMs = 120_000;

/** Reports a volume's diverged copies, sharp shrinks, half-replaced files, unfinished deletion and loss. */
export function keptDataIssues(
  state: StateReader,
  { row, nodeId, isLost, volume, mode }: Source,
  all: readonly Source[],
): Issue[] {
  const label = labelOf(row);
  const id = row.ID.slice(0, 8);
  const common = volumeSubject(row);
  const dismiss = (item: string): string =>
    `"serai backup dismiss -namespace=${row.Namespace} -item=${item.slice(0, 8)} ${id}"`;
  const inspect = (backup: string): string =>
    `serai volume restore -namespace=${row.Namespace} -backup=${backup.slice(0, 8)} -as=copy-${backup.slice(0, 8)} ${id}`;

  const issues = row.Copies.filter(
    ({ Diverged, NodeID }) => Diverged && state.node(NodeID)?.Status === 'ready',
  ).map(
    (copy): Issue => ({
      ...common,
      ...ofKind('volume-diverged'),
      part: copy.ID,
      what: `Node ${copy.NodeName} has a diverged copy of ${label}`,
      why: 'the volume was restored or moved from other data, so the copy may have writes that the volume lacks',
      next: `take what you need from it, then let it expire with ${dismiss(copy.ID)}`,
      command: copy.InPlace ? `serai node status -verbose ${copy.NodeID.slice(0, 8)}` : inspect(copy.ID),
      sinceMs: Date.parse(copy.Time),
    }),
  );

  for (const shrink of nodeId === '' ? [] : shrinksOf(row))
    issues.push({
      ...common,
      ...ofKind('backup-shrank'),
      part: shrink.Backup,
      what: `The backup of ${label} shrank to ${shrink.Percent}% of its size`,
      why: `data may have been deleted by mistake, so the earlier backup ${shrink.Backup} is kept`,
      next: `if that was intended, run ${dismiss(shrink.Backup)}. Otherwise take what is missing from that backup. For a volume that often shrinks, set may_shrink in its backup policy`,
      command: inspect(shrink.Backup),
      sinceMs: shrink.SinceMs,
    });

  if (hasIncompleteFiles(row) && nodeId !== '')
    issues.push({
      ...common,
      kind: 'volume-incomplete',
      severity: 'high',
      what: `The files of ${label} are half replaced, so ${row.ReplicaOf ? 'its instance stays' : 'its jobs stay'} stopped`,
      why: 'its node failed while it put restored or moved data in place',
      next: "restart that node's agent, and restore the volume",
      command: `serai volume restore -namespace=${row.Namespace} ${hasIntactSibling(state, row) ? '-backup=empty ' : ''}${id}`,
      sinceMs: 0,
    });
  if (volume && isBeingDeleted(volume)) issues.push({ ...common, ...pendingDeletion(row, volume) });

  if (isLost && row.Backups[0]) {
    const hasSuccessor = all.some((other) => hasSameName(other.row, row) && state.node(other.nodeId));
    const isSpare =
      (row.Kind === 'docker' && mode === 'off') ||
      (hasSuccessor && (row.WasIdle || groupsUsing(state, row).some(({ job }) => isSystemLike(job.Type))));
    issues.push({
      ...common,
      kind: 'volume-lost',
      severity: isSpare ? 'low' : 'high',
      what: `${isSpare ? 'One copy' : 'The data'} of ${label} was lost with its node`,
      why: 'that node is no longer in the cluster, and a job that has started elsewhere runs without the data',
      next: hasSuccessor
        ? `look at its last backup first, since "serai volume restore -namespace=${row.Namespace} ${id}" replaces the volume that is in use now. Or give it up with ${dismiss('lost')}, which loses no files if its machine has joined again`
        : `restore its last backup, or give it up with ${dismiss('lost')}`,
      command: hasSuccessor
        ? inspect(row.Backups[0].ID)
        : `serai volume restore -namespace=${row.Namespace} ${id}`,
      sinceMs: Date.parse(row.Backups[0].Time),
    });
  }
  return issues;
}

function pendingDeletion(row: BackupSourceRow, volume: HostVolume): Omit<Issue, 'object' | 'id' | 'name'> {
  return {
    kind: 'volume-incomplete',
    severity: 'medium',
    part: 'deletion',
    what: `The deletion of ${labelOf(row)} is not finished, so no job can use it`,
    why: 'its node has not confirmed it, and may have deleted some of the files',
    next: 'delete it again, with -force if its node is lost. The servers stop trying after an hour: you can then keep what is left by updating the volume with its ID',
    command: `serai volume delete -type host -namespace=${row.Namespace} ${row.ID}`,
    sinceMs: volume.ModifyTime / 1e6,
    fromMs: volume.ModifyTime / 1e6 + slowDeletionMs,
  };
}

/** Reports a dynamic host volume whose node has left the cluster. If a job wants it, that job's issue says so instead. */
export function strandedVolumeIssues(state: StateReader, { row, nodeId, volume }: Source): Issue[] {
  if (!volume || state.node(nodeId) || row.ReplicaOf || isBeingDeleted(volume)) return [];
  if (activeRelocation(state, row.ID) || groupsUsing(state, row).length > 0) return [];
  const [last] = row.Backups;
  const restore = `serai volume restore -namespace=${row.Namespace} ${last ? '' : '-backup=empty '}${row.ID.slice(0, 8)}`;
  return [
    {
      ...volumeSubject(row),
      kind: 'volume-lost',
      severity: 'high',
      what: `The node of ${labelOf(row)} is no longer in the cluster`,
      why: `no job can start on that volume${last ? '' : ', and it has no backup'}`,
      next: `bring that machine back. Only if its disk is gone, run "${restore}", or delete the volume with "serai volume delete -namespace=${row.Namespace} -type=host -force ${row.ID}"`,
      command: `serai backup list -namespace=${row.Namespace} ${row.ID.slice(0, 8)}`,
      sinceMs: 0,
    },
  ];
}
