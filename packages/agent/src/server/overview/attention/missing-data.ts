// SPDX-License-Identifier: MPL-2.0
// Attention issues for data that is not where its job is: it stayed on another node, or its node no longer has it.

import { shellQuote } from '#base';
import { labelOf, type Source } from '../../volumes/sources.ts';
import { cacheAdvice } from '../placement/unavailable-volume.ts';
import type { Issue } from './issue.ts';
import { ofKind } from './kinds.ts';
import { volumeSubject } from './volume-subject.ts';

/** Milliseconds that a restarted agent has to offer a volume again. */
const offerGraceMs = 60_000;

/** Reports a start without the earlier data, until the volume is restored or somebody dismisses it. */
export function emptyStartIssues({ row, nodeId, mode }: Source): Issue[] {
  if (!row.EmptyStart || nodeId === '' || mode === 'off') return [];
  const { JobID, SinceMs: sinceMs, FormerNodeID, IsDismissed } = row.EmptyStart;
  if (IsDismissed || (row.RestoredMs ?? 0) >= sinceMs) return [];

  return [
    {
      ...volumeSubject(row),
      ...ofKind('volume-left-behind'),
      what: `Job ${JobID} has started without the data of ${labelOf(row)}`,
      why: `what was written before ${FormerNodeID ? `stayed on node ${FormerNodeID.slice(0, 8)}` : 'was deleted'}`,
      next: `restore an earlier backup, or stop the job and copy that data over. Once it has the data that it needs, run "serai backup dismiss -namespace=${row.Namespace} -item=empty ${row.ID.slice(0, 8)}". ${cacheAdvice}`,
      command: `serai job allocs -namespace=${row.Namespace} ${shellQuote(JobID)}`,
      sinceMs,
    },
  ];
}

/** Reports a dynamic host volume that its node lacks. */
export function vanishedVolumeIssues({ row, nodeId }: Source): Issue[] {
  const sinceMs = row.MissingSinceMs;
  if (!sinceMs) return [];

  const hasBackup = row.Backups.length > 0;
  const restore = `serai volume restore -namespace=${row.Namespace} ${hasBackup ? '' : '-backup=empty '}${row.ID.slice(0, 8)}`;
  return [
    {
      ...volumeSubject(row),
      severity: 'high',
      kind: 'volume-lost',
      what: `The data of ${labelOf(row)} is gone from its node`,
      why: `the node no longer offers that volume, so no job can start on it${hasBackup ? '' : ', and it has no backup'}`,
      next: `if its disk is not mounted, mount it and restart the agent. ${hasBackup ? 'Otherwise restore its last backup' : `Only if the data is lost, start without it: "${restore}"`}`,
      command: hasBackup ? restore : `serai node status ${nodeId.slice(0, 8)}`,
      sinceMs,
      fromMs: sinceMs + offerGraceMs,
    },
  ];
}
