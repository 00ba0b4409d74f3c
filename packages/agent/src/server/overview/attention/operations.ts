// SPDX-License-Identifier: MPL-2.0
// The problems of operations.

import { type OperationRow, operationsOf, type StateReader, sharesLock } from '#state';
import type { Unfinished } from '../../keyring/unfinished-lockouts.ts';
import type { Issue } from './issue.ts';

const weekMs = 7 * 86_400_000;

/** Reports each operation that could not be undone, for a week or until it has been repeated with success. */
export function operationIssues(state: StateReader): readonly Issue[] {
  const isRepeated = (row: OperationRow): boolean =>
    operationsOf(state, row.Namespace).some(
      (other) =>
        other.Kind === row.Kind &&
        other.Status === 'succeeded' &&
        other.ModifyIndex > row.ModifyIndex &&
        sharesLock(row, other),
    );
  return [...state.list('operations')]
    .filter((row) => row.UndoError !== '' && !isRepeated(row))
    .map(({ ID, Namespace, Description, UndoError, Ended }) => ({
      kind: 'operation-not-undone',
      severity: 'high',
      object: 'operation',
      ...(Namespace !== '' && { namespace: Namespace }),
      id: ID,
      name: Description,
      what: `The ${Description} ended half way, and could not be undone`,
      why: UndoError,
      next: 'see how far it got, fix the cause, and start it again',
      command: `serai operation status ${ID.slice(0, 8)}`,
      sinceMs: Date.parse(Ended),
      goneMs: Date.parse(Ended) + weekMs,
    }));
}

/** Milliseconds for which the person who began a lockout is left to finish it, before others are notified. */
const lockoutNoticeMs = 900_000;

/** Reports a lockout or a CA rotation that is unfinished. */
export const unfinishedIssue = (found: Unfinished): Issue => ({
  ...found,
  kind: `${found.kind}-unfinished`,
  object: 'operation',
  severity: 'high',
  what: `The ${found.name} is not finished`,
  notifyFromMs: found.sinceMs + lockoutNoticeMs,
});
