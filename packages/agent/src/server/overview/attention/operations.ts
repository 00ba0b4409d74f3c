// SPDX-License-Identifier: MPL-2.0
// The problems of operations.

import { counted, dayMs } from '#base';
import {
  blockerOf,
  isProjectOperation,
  type OperationRow,
  openOperations,
  operationsOf,
  type StateReader,
  sharesLock,
} from '#state';
import type { Unfinished } from '../../keyring/unfinished-lockouts.ts';
import { isUnseenFailure, unseenFailureMs } from '../../operations/unseen.ts';
import type { Issue } from './issue.ts';
import { ofKind } from './kinds.ts';

/** Milliseconds for which a project's operation may be queued before the one that it waits for is an issue. */
const queuedNoticeMs = 300_000;
/** Milliseconds after which a project's unfinished operation is an issue, even if nothing waits for it. */
const openNoticeMs = 1_800_000;

type Subject = Pick<Issue, 'object' | 'namespace' | 'id' | 'name' | 'command'>;

const subjectOf = ({ ID, Namespace, Description }: OperationRow): Subject => ({
  object: 'operation',
  ...(Namespace !== '' && { namespace: Namespace }),
  id: ID,
  name: Description,
  command: `serai operation status ${ID.slice(0, 8)}`,
});

/** Returns `text` for a project's operation. Reading any other needs more permissions, so it names only the step. */
const detailOf = (row: OperationRow, text: string | undefined): string =>
  (isProjectOperation(row) && text) || `its last step is "${row.Steps?.[row.Position]?.Description ?? ''}"`;

/** Whether a project's release or shutdown makes an earlier restart, scaling or rollback pointless. */
const supersedes = (later: OperationRow, { Kind, UndoError }: OperationRow): boolean =>
  UndoError === '' &&
  ['project-control', 'project-scale', 'project-rollback'].includes(Kind) &&
  ['project-release', 'project-rollback', 'project-down'].includes(later.Kind);

/** Reports the operations that have failed and were not repeated with success, and those that hold up a project. */
export function operationIssues(state: StateReader): readonly Issue[] {
  const isRepeated = (row: OperationRow): boolean =>
    operationsOf(state, row.Namespace).some(
      (other) =>
        (other.Kind === row.Kind || supersedes(other, row)) &&
        (other.Status === 'succeeded' || other.Data.Cause === 'others-unhealthy') &&
        other.ModifyIndex > row.ModifyIndex &&
        sharesLock(row, other),
    );
  const failures = [...state.list('operations')]
    .filter((row) => (row.UndoError !== '' || isUnreported(row)) && !isRepeated(row))
    .map((row) => (row.UndoError === '' ? unseenIssue(row) : notUndoneIssue(row)));
  return [...failures, ...waitingIssues(state)];
}

/** Whether nobody saw a failure, and no other issue covers it. A deployment's omits that a secret was rolled back. */
function isUnreported(row: OperationRow): boolean {
  const hasFailedDeployment = 'Outcome' in row.Data && row.Data.Outcome === 'failed';
  const hasOwnIssue =
    row.Data.Cause === 'others-unhealthy' || (hasFailedDeployment && row.Kind !== 'project-environment');
  return isUnseenFailure(row) && !hasOwnIssue;
}

const notUndoneIssue = (row: OperationRow): Issue => ({
  ...subjectOf(row),
  ...ofKind('operation-not-undone'),
  what: `The ${row.Description} ended half way, and could not be undone`,
  why: row.UndoError,
  next: 'see how far it got, fix the cause, and start it again',
  sinceMs: Date.parse(row.Ended),
  goneMs: Date.parse(row.Ended) + 7 * dayMs,
});

const unseenIssue = (row: OperationRow): Issue => ({
  ...subjectOf(row),
  ...ofKind('operation-failed'),
  what: `The ${row.Description} failed while nobody was following it`,
  why: detailOf(row, row.Error),
  next: `fix the cause and start it again, or dismiss this with "serai operation resolve ${row.ID.slice(0, 8)}"`,
  sinceMs: Date.parse(row.Ended),
  fromMs: Date.parse(row.Ended) + unseenFailureMs,
  goneMs: Date.parse(row.Ended) + dayMs,
});

/** Returns one issue for each operation that keeps a project from taking commands. */
function waitingIssues(state: StateReader): Issue[] {
  const ofProjects = openOperations(state).filter(isProjectOperation);
  return [...Map.groupBy(ofProjects, (row) => blockerOf(state, row) ?? row)].map(([head, rows]) => {
    const queued = rows.filter((row) => row !== head);
    const dueMs = (row: OperationRow): number =>
      Date.parse(row.Created) + (row === head ? openNoticeMs : queuedNoticeMs);
    return {
      ...subjectOf(head),
      ...ofKind('operation-waiting'),
      what: `The ${head.Description} ${queued.length > 0 ? `holds up ${counted(queued.length, 'command')}` : 'has not ended'}`,
      why: detailOf(head, head.Log?.at(-1)?.Text),
      next: `see what it waits for. If that hangs, run "serai operation cancel ${head.ID.slice(0, 8)}"`,
      sinceMs: Date.parse(head.Created),
      fromMs: Math.min(...rows.map(dueMs)),
    };
  });
}

/** Milliseconds for which the person who began a lockout is left to finish it, before others are notified. */
const lockoutNoticeMs = 900_000;

/** Reports a lockout or a CA rotation that is unfinished. */
export const unfinishedIssue = (found: Unfinished): Issue => ({
  ...found,
  ...ofKind(`${found.kind}-unfinished`),
  object: 'operation',
  what: `The ${found.name} is not finished`,
  notifyFromMs: found.sinceMs + lockoutNoticeMs,
});
