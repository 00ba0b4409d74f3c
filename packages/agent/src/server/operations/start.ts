// SPDX-License-Identifier: MPL-2.0
// Starts operations, and presents them to callers.

import { isOperationOpen, machineRebootKind, type Operation, zeroTime } from '@serai/api';
import { must } from '#base';
import {
  blockerOf,
  cancelOperation,
  type OperationRow,
  openOperations,
  operationsOf,
  queueOperation,
  type StateReader,
  sharesLock,
  type Tx,
  updateOperation,
} from '#state';
import { type Principal, referenceTo } from '../authz/principal.ts';
import type { Stamp } from '../core/stamp.ts';
import type { Activity } from './context.ts';
import type { OperationKind } from './kind.ts';

interface OperationRequest<Args> {
  /** '' for the whole cluster. */
  readonly namespace: string;
  /** Follows "the" in messages, such as `release of project shop`. */
  readonly description: string;
  /** Such as `project/default/shop`. Operations that share one run one after another. */
  readonly locks: readonly string[];
  readonly volumes?: Pick<OperationRow, 'UsesVolumes' | 'TakesVolumes' | 'Overtakes'>;
  readonly args: Args;
  /** The caller, which the endpoint has authorized; the parent operation; or null for the servers. */
  readonly by: Principal | OperationRow | null;
  /** The name of the caller whose change makes the servers start it. */
  readonly causedBy?: string;
  /** The names of the steps to take. All by default. */
  readonly steps?: readonly string[];
}

/** Names a caller in an operation's record. */
export const callerName = ({ kind, name, id }: Principal): string => name || `${kind} ${id.slice(0, 8)}`;

function starterOf({
  by,
  causedBy = '',
}: OperationRequest<unknown>): Pick<OperationRow, 'Starter' | 'StartedBy' | 'IsUnseen'> {
  if (by && 'acl' in by) return { Starter: referenceTo(by), StartedBy: callerName(by), IsUnseen: true };
  if (by) return { Starter: by.Starter, StartedBy: by.StartedBy };
  return { Starter: null, StartedBy: causedBy, IsUnseen: causedBy !== '' };
}

/** Stores a new operation. The leader begins it once no other blocks it. */
export function startOperation<Context, Args, Data>(
  tx: Tx,
  request: OperationRequest<NoInfer<Args>> & { readonly kind: OperationKind<Context, Args, Data> },
  { uuid, nowIso }: Stamp,
): Operation {
  const { kind } = request;
  const FinishWith = kind.lockoutCommand?.(request.args);
  const row = queueOperation(tx, {
    ID: uuid(),
    Kind: kind.name,
    Namespace: request.namespace,
    Description: request.description,
    ...starterOf(request),
    Status: 'queued',
    Steps: (request.steps ?? Object.keys(kind.steps)).map((Name) => ({
      Name,
      Description: must(kind.steps[Name], `step ${Name}`).description,
    })),
    Position: 0,
    Cancelable: !FinishWith,
    // An unfinished lockout has an issue of its own.
    ...(FinishWith && { FinishWith, IsUnseen: false }),
    Error: '',
    UndoError: '',
    Log: [],
    Created: nowIso,
    Ended: zeroTime,
    Args: request.args,
    Data: {},
    Locks: request.locks,
    ...request.volumes,
    Resumptions: 0,
    IsCanceled: false,
  });

  for (const other of openOperations(tx)) {
    if (other.ID === row.ID || !kind.preempts?.includes(other.Kind) || !sharesLock(row, other)) continue;
    preemptOperation(tx, other, row);
  }
  if (FinishWith) replaceEarlierLockouts(tx, row);
  return operationView(tx, row);
}

/** Cancels an operation in favor of another, unless it is too late for that. */
export function preemptOperation(tx: Tx, { ID, Namespace }: OperationRow, by: OperationRow): void {
  if (cancelOperation(tx, ID, `it gave way to ${mention(by, Namespace)}`))
    updateOperation(tx, ID, { IsPreempted: true });
}

/** Makes a new lockout replace the earlier ones of the same object, and cancels any that is still open. */
function replaceEarlierLockouts(tx: Tx, row: OperationRow): void {
  for (const other of [...operationsOf(tx, row.Namespace)]) {
    if (other.ID === row.ID || !other.FinishWith || !sharesLock(row, other)) continue;
    updateOperation(tx, other.ID, { FinishWith: '' });
    if (isOperationOpen(other))
      updateOperation(tx, other.ID, {
        IsCanceled: true,
        Error: `${mention(row, other.Namespace)} replaced it`,
      });
  }
}

/** Names an operation in a message for the namespace `readers`, and hides the details of another namespace's. */
export function mention(
  { ID, Kind, Namespace, Description, StartedBy }: OperationRow,
  readers: string,
): string {
  if (readers !== '' && Namespace !== readers)
    return Kind === machineRebootKind ? 'a machine to reboot' : 'an operation outside this namespace';
  return `the ${Description} (operation ${ID.slice(0, 8)}${StartedBy && `, started by ${StartedBy}`})`;
}

/** Returns an operation as the API shows it. */
export function operationView(state: StateReader, row: OperationRow, activity?: Activity): Operation {
  const {
    Args: _args,
    Data: { Cause },
    CreateIndex: _index,
    Locks: _locks,
    Holds: _holds,
    UsesVolumes: _uses,
    TakesVolumes: _takes,
    Overtakes: _overtakes,
    IsPreempted: _preempted,
    Starter: _starter,
    Sequence: _sequence,
    Resumptions: _resumptions,
    IsCanceled: _canceled,
    IsUndoCanceled: _undoCanceled,
    IsUnseen: _unseen,
    IsRewound: _rewound,
    ResolvedAt: _resolved,
    FinishWith: _finish,
    ...shown
  } = row;
  const blocker = blockerOf(state, row);
  return {
    ...shown,
    ...(Cause && { Cause }),
    WaitingFor: blocker ? mention(blocker, row.Namespace) : '',
    Progress: [],
    ...activity,
  };
}
