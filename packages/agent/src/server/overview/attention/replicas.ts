// SPDX-License-Identifier: MPL-2.0
// A member of a replicated volume that runs, but is no working copy. One that is not placed is its job's issue.

import { isTerminal } from '#model';
import type { StateReader } from '#state';
import { rebuildObstacle } from '../../volumes/replicas/replica-health.ts';
import { labelOf, type Source } from '../../volumes/sources.ts';
import type { Issue } from './issue.ts';
import { ofKind } from './kinds.ts';
import { volumeSubject } from './volume-subject.ts';

/** Milliseconds for which a member may start or catch up before it is reported, whatever its deployment allows. */
const catchUpMs = 120_000;

/** Reports a member that has been behind the others for a while. */
export function replicaIssues(state: StateReader, { row, users }: Source): Issue[] {
  const alloc = users.find((each) => !isTerminal(each));
  if (!row.ReplicaOf || !row.BehindSinceMs || !alloc) return [];
  return [
    {
      ...ofKind('replica-behind'),
      ...volumeSubject(row),
      what: `Job ${alloc.JobID} lacks a working copy in ${labelOf(row)}`,
      why: 'its instance is not healthy, so drains and updates of the others may wait for it',
      next: rebuildObstacle(state, row)
        ? 'read its log'
        : `read its log. Unless it is still copying the data, rebuild it with "serai volume restore -namespace=${row.Namespace} -backup=empty ${row.ID.slice(0, 8)}"`,
      command: `serai alloc logs -namespace=${row.Namespace} -stderr ${alloc.ID.slice(0, 8)}`,
      sinceMs: row.BehindSinceMs,
      fromMs: row.BehindSinceMs + catchUpMs,
    },
  ];
}
