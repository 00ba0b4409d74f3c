// SPDX-License-Identifier: MPL-2.0
// Variables.*: encrypted key-value data of a namespace.

import {
  VariableMetadata,
  Variables_Apply,
  Variables_List,
  Variables_Read,
  Variables_RenewLock,
} from '@serai/api';
import { AppError } from '#base';
import { namespaceIdToken, paginate, projectVariablePath, type Tokenizer } from '#model';
import { findVariable, type StateSnapshot, unlockVariable, type VariableRow, variableKey } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { namespaceOf, query } from '../core/query.ts';
import { authenticateWorkload } from '../keyring/workload-identities.ts';
import { projectOfVariable } from '../projects/environment.ts';
import type { VariableContext } from './context.ts';
import { decryptVariable, variableMetadata, visibleVariable } from './decrypt-variable.ts';
import { applyVariable } from './variable-writes.ts';

/** Returns the RPC endpoints that list, read and write variables and renew their locks. */
export function variableEndpoints(context: VariableContext): readonly Endpoint[] {
  return [
    endpoint(Variables_List, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('variables');
        const value = listVariables(snapshot, args, rpc.guard);
        return { index: snapshot.tableIndex('variables'), value };
      }),
    ),
    endpoint(Variables_Read, async (args, rpc) => {
      const { row, state, ...meta } = await query(context, { args, rpc }, (snapshot, watch) => {
        const namespace = namespaceOf(args);
        rpc.guard.demand({ on: 'variable', namespace, path: args.Path, capability: 'read' });
        watch.row('variables', variableKey(namespace, args.Path));
        const found = findVariable(snapshot, { namespace, path: args.Path });
        return {
          index: found?.ModifyIndex ?? snapshot.tableIndex('variables'),
          value: { row: found, state: snapshot },
        };
      });
      // After a rotation, a follower can see the re-encrypted variable before it has loaded the new key.
      await context.keyring.settled();
      if (!row) return { ...meta, Data: null };
      const isTask = rpc.guard.caller.jobId !== undefined || args.AuthToken.includes('.');
      const isStoredForm =
        !projectOfVariable(state, row) || (isTask && isOwnTask(context, row, args.AuthToken, rpc.guard));
      return {
        ...meta,
        Data: isStoredForm
          ? decryptVariable(context, row)
          : visibleVariable(context, state, row, { ...args, isTask }),
      };
    }),
    endpoint(Variables_Apply, (args, { guard }) => applyVariable(context, args, guard)),
    endpoint(Variables_RenewLock, (args, { guard }) => renewLock(context, args, guard)),
  ];
}

/** Whether a task reads its job's variable. Without ACLs no caller is identified, so its identity is verified here. */
function isOwnTask(
  context: VariableContext,
  { Namespace, Path }: VariableRow,
  token: string,
  { caller }: AccessGuard,
): boolean {
  const task = caller.jobId === undefined ? authenticateWorkload(context, token)?.claims : caller;
  // A follower may not know a new allocation yet, whose task would fail without its keys.
  return !task || (task.namespace === Namespace && projectVariablePath(task.jobId ?? '') === Path);
}

const pathToken: Tokenizer<VariableRow> = {
  of: (row) => `${row.Namespace}.${row.Path}`,
  compare: namespaceIdToken.compare,
};

function listVariables(
  snapshot: StateSnapshot,
  args: Args<typeof Variables_List>,
  guard: AccessGuard,
): { readonly Data: VariableMetadata[]; readonly NextToken: string } {
  const all = args.Namespace === '*';
  const prefix = all ? '' : variableKey(namespaceOf(args), args.Prefix);
  // Listing is never denied. The result only contains what the caller may see.
  guard.has('none');
  const visible = ({ Namespace: namespace, Path: path }: VariableRow): boolean =>
    guard.allows({ on: 'variable', namespace, path, capability: 'list' });
  const page = paginate<VariableRow>(snapshot.list('variables', { prefix }), {
    perPage: args.PerPage,
    nextToken: args.NextToken,
    filter: args.Filter,
    schema: VariableMetadata,
    reverse: args.Reverse,
    tokenizer: pathToken,
    include: (row) => row.Path.startsWith(args.Prefix) && visible(row),
  });
  return { Data: page.items.map(variableMetadata), NextToken: page.nextToken };
}

function renewLock(
  context: VariableContext,
  args: Args<typeof Variables_RenewLock>,
  guard: AccessGuard,
): Reply<typeof Variables_RenewLock> {
  const place = { namespace: namespaceOf(args), path: args.Path };
  guard.demand({ on: 'variable', ...place, capability: 'write' });
  const row = findVariable(context.store.snapshot(), place);
  if (!row) throw new AppError('not-found', 'variable not found');
  if (args.LockID === '' || row.Lock?.ID !== args.LockID) {
    throw new AppError(
      'conflict',
      `the lock on variable ${JSON.stringify(args.Path)} is not held by this ID any more`,
    );
  }
  context.locks.renew(row);
  return { VarMeta: { ...variableMetadata(row), Lock: row.Lock }, Index: row.ModifyIndex };
}

/** Releases a variable's lock after its TTL expired. */
export async function expireVariableLock(
  context: Pick<VariableContext, 'writes' | 'clock' | 'log'>,
  lost: { readonly namespace: string; readonly path: string; readonly lockId: string },
): Promise<void> {
  const { lockId, ...place } = lost;
  const nowNs = context.clock.nowNs();
  const { result } = await context.writes.write('lose variable lock', (tx) =>
    unlockVariable(tx, place, { lockId, nowNs, lost: true }),
  );
  if (result.kind === 'ok') context.log.info('lock on variable lost', place);
}
