// SPDX-License-Identifier: MPL-2.0
// Writes the result of an operation to the audit log, where the request that started it only shows that it was accepted.

import { type AuditedCall, recordDecision, refusedJobsOf } from '#audit';
import { aclToken, type OperationRow, usersOf } from '#state';
import { kindOf, type OperationContext } from './context.ts';

function callOf(context: OperationContext, row: OperationRow): AuditedCall | undefined {
  const { ID, Starter, StartedBy } = row;
  const subject = kindOf(context, row)?.auditedAs?.(row.Args);
  if (!subject) return undefined;

  const accessorId = Starter && 'ID' in Starter ? Starter.ID : 'server';
  const users = usersOf(aclToken(context.store.snapshot(), accessorId) ?? { Name: StartedBy });
  return {
    ...subject,
    kind: 'change',
    namespace: row.Namespace,
    entry: 'operation',
    weight: 'rescue',
    capability: 'none',
    verb: 'RESULT',
    endpoint: `/v1/operation/${ID}`,
    caller: { accessorId, name: StartedBy, users, address: '' },
  };
}

/** Records an ended operation in its starter's name, unless it succeeded and so its request's entry says it all. */
export function auditResult(context: OperationContext, row: OperationRow): void {
  const { Status, Starter } = row;
  const call = Status === 'succeeded' && Starter ? undefined : callOf(context, row);
  if (!call) return;
  const failure = Status === 'canceled' ? 'canceled' : 'operation-failed';
  recordDecision(context, {
    call,
    outcome: Status === 'succeeded' ? { status: 200 } : { status: 500, failure },
  });
}

/** Records a denial if a step has failed because a policy refuses its job. */
export function auditRefusal(context: OperationContext, row: OperationRow, error: unknown): void {
  const call = callOf(context, row);
  if (!call) return;
  for (const { deniedBy } of refusedJobsOf(error))
    recordDecision(context, { call, outcome: { status: 400, failure: 'denied', deniedBy } });
}
