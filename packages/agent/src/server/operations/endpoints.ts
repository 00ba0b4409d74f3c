// SPDX-License-Identifier: MPL-2.0
// Operation.*: lists, follows and cancels operations, with the permissions that their kinds declare.

import {
  anyOf,
  isOperationOpen,
  type Operation,
  Operation_Cancel,
  Operation_Get,
  Operation_List,
  Operation_Resolve,
  type Requirement,
} from '@serai/api';
import { AppError } from '#base';
import { projectLock } from '#model';
import {
  blockerOf,
  cancelOperation,
  isProjectOperation,
  type OperationRow,
  type StateReader,
  type Tx,
  updateOperation,
} from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { namespaceOf, query } from '../core/query.ts';
import { hasPendingSteps } from '../keyring/unfinished-lockouts.ts';
import { kindOf, type OperationContext } from './context.ts';
import { callerName, operationView } from './start.ts';
import { isUnseenFailure, markSeen, noteReader } from './unseen.ts';

/** A caller without any of these is denied, instead of getting an empty result. */
const somePermission = anyOf('any', 'operator:read', 'operator:snapshot-save', 'node:read');

/** Returns the `Operation.*` endpoints. */
export function operationEndpoints(context: OperationContext): readonly Endpoint[] {
  const needs = (row: OperationRow, access: 'read' | 'write'): Requirement =>
    kindOf(context, row)?.permissions(row.Namespace, row.Args)[access] ?? 'management';
  const isVisible = (guard: AccessGuard, row: OperationRow): boolean =>
    guard.has(anyOf(needs(row, 'read'), needs(row, 'write')), row.Namespace) &&
    (kindOf(context, row)?.isVisibleTo?.(guard, row.Args) ?? true);
  const find = (state: StateReader, guard: AccessGuard, id: string): OperationRow | undefined => {
    guard.require(somePermission, '*');
    const row = state.get('operations', id);
    return row && isVisible(guard, row) ? row : undefined;
  };
  const findWritable = (state: StateReader, guard: AccessGuard, id: string): OperationRow => {
    const row = find(state, guard, id);
    if (!row) throw new AppError('not-found', 'operation not found');
    guard.require(needs(row, 'write'), row.Namespace);
    return row;
  };

  return [
    endpoint(Operation_List, (args, rpc) =>
      query(context, { args, rpc }, (state, watch) => {
        rpc.guard.require(somePermission);
        watch.table('operations');
        const wanted = namespaceOf(args);
        const Operations = [...state.list('operations', { prefix: args.Prefix })]
          .filter(
            (row) => (wanted === '*' || [wanted, ''].includes(row.Namespace)) && isVisible(rpc.guard, row),
          )
          .filter(
            ({ Namespace, Locks }) =>
              !args.Project || Locks.includes(projectLock({ Namespace, ID: args.Project })),
          )
          .sort((a, b) => Date.parse(b.Created) - Date.parse(a.Created) || b.Sequence - a.Sequence)
          .map((row) => ({ ...liveView(context, state, row), Log: null }));
        return { index: state.tableIndexes.operations ?? 0, value: { Operations } };
      }),
    ),
    endpoint(Operation_Get, async (args, rpc) => {
      const reply = await query(context, { args, rpc }, (state, watch) => {
        watch.row('operations', args.OperationID);
        const row = find(state, rpc.guard, args.OperationID);
        return {
          index: row?.ModifyIndex ?? state.index,
          value: { Operation: row ? liveView(context, state, row) : null },
        };
      });
      if (reply.Operation?.Status === 'failed') await noteReader(context, args.OperationID, rpc.guard.caller);
      return reply;
    }),
    endpoint(Operation_Resolve, async ({ OperationID }, { guard }) => {
      const { index, result } = await context.writes.write('resolve operation', (tx) => {
        const row = findWritable(tx, guard, OperationID);
        resolve(tx, row);
        return liveView(context, tx, tx.get('operations', row.ID) ?? row);
      });
      return { Operation: result, Index: index };
    }),
    endpoint(Operation_Cancel, async ({ OperationID, IfQueued }, { guard }) => {
      const { index, result } = await context.writes.write('cancel operation', (tx) => {
        const row = findWritable(tx, guard, OperationID);
        if (!IfQueued || row.Status === 'queued') cancel(context, tx, row, callerName(guard.caller));
        return liveView(context, tx, tx.get('operations', row.ID) ?? row);
      });
      return { Operation: result, Index: index };
    }),
  ];
}

/** Whether an operation is being undone, and canceling would end the undo's waits, such as for healthy services. */
const canCutUndoShort = (context: OperationContext, row: OperationRow): boolean =>
  row.Status === 'undoing' && !row.IsUndoCanceled && kindOf(context, row)?.hasCancelableUndo === true;

/** Adds to an operation's record what only the leader and its kind know. */
function liveView(context: OperationContext, state: StateReader, row: OperationRow): Operation {
  const blocker = blockerOf(state, row);
  return {
    ...operationView(state, row, context.operationActivity(row.ID)),
    Cancelable: row.Cancelable || canCutUndoShort(context, row),
    ...(blocker?.Namespace === row.Namespace && { Advice: adviceAboutBlocker(context, blocker) }),
  };
}

/** Tells the user of a queued operation what the one ahead of it waits for, and whether a cancellation can end it. */
function adviceAboutBlocker(context: OperationContext, blocker: OperationRow): string {
  const awaited = isProjectOperation(blocker) && context.operationActivity(blocker.ID)?.WaitingFor;
  const id = `${blocker.Namespace && `-namespace=${blocker.Namespace} `}${blocker.ID.slice(0, 8)}`;
  const next =
    blocker.Cancelable || canCutUndoShort(context, blocker)
      ? `To end it, run "serai operation cancel ${id}"`
      : `It can no longer be canceled: see "serai operation status ${id}"`;
  return awaited ? `That waits for ${awaited}. ${next}` : next;
}

/** Cancels an operation, or the waits of its undo. @throws AppError `conflict` if it is too late for both */
function cancel(context: OperationContext, tx: Tx, row: OperationRow, caller: string): void {
  if (canCutUndoShort(context, row)) updateOperation(tx, row.ID, { IsUndoCanceled: true, IsUnseen: false });
  else if (!row.IsCanceled && !row.IsUndoCanceled && !cancelOperation(tx, row.ID, `${caller} canceled it`))
    throw new AppError('conflict', `the ${row.Description} ${whyNotCancelable(row)}`);
}

/** Applies `serai operation resolve`: confirms a manual step, closes a failed lockout, or dismisses a failure. */
function resolve(tx: Tx, row: OperationRow): void {
  if (row.Status === 'failed' && row.FinishWith && hasPendingSteps(tx, row))
    throw new AppError(
      'conflict',
      `keys that the machine held are still valid: fix the cause, and run ${row.FinishWith}`,
    );
  if (row.Needs) updateOperation(tx, row.ID, { Needs: '', ResolvedAt: row.Position });
  else if (row.Status === 'failed' && row.FinishWith) updateOperation(tx, row.ID, { FinishWith: '' });
  else if (isUnseenFailure(row)) markSeen(tx, row.ID);
  else if (row.ResolvedAt === undefined)
    throw new AppError('conflict', `the ${row.Description} needs nothing from you`);
}

function whyNotCancelable(row: OperationRow): string {
  if (!isOperationOpen(row)) return `has already ${row.Status}`;
  return row.Status === 'undoing'
    ? 'has failed, and is being undone'
    : 'has begun a step that cannot be undone, and will finish';
}
