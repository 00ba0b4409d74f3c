// SPDX-License-Identifier: MPL-2.0
// Writes the result of an operation to the audit log, where the request that started it only shows that it was accepted.

import { type AuditedCall, recordDecision } from '#audit';
import { aclToken, type OperationRow, usersOf } from '#state';
import { kindOf, type OperationContext } from './context.ts';

/** Records an ended operation in its starter's name, unless it succeeded and so its request's entry says it all. */
export function auditResult(context: OperationContext, row: OperationRow): void {
  const { ID, Status, Starter, StartedBy } = row;
  const subject = kindOf(context, row)?.auditedAs?.(row.Args);
  if (!subject || (Status === 'succeeded' && Starter)) return;

  const accessorId = Starter && 'ID' in Starter ? Starter.ID : 'server';
  const users = usersOf(aclToken(context.store.snapshot(), accessorId) ?? { Name: StartedBy });
  const call: AuditedCall = {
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
  const failure = Status === 'canceled' ? 'canceled' : 'operation-failed';
  recordDecision(context, {
    call,
    outcome: Status === 'succeeded' ? { status: 200 } : { status: 500, failure },
  });
}
