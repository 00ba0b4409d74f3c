// SPDX-License-Identifier: MPL-2.0
// Variables.Apply. Items are encrypted before the write begins.

import { make, Variable, type Variables_Apply } from '@serai/api';
import { AppError } from '#base';
import { formatErrors, lockTimes, validateLock, validateVariable, variablePathError } from '#model';
import {
  deleteVariable,
  findVariable,
  lockVariable,
  setVariable,
  type Tx,
  unlockVariable,
  type VariableOutcome,
  type VariableRef,
} from '#state';
import { storageCheck } from '../admission/storage-quota.ts';
import type { AccessGuard } from '../authz/guard.ts';
import type { Args, Reply } from '../core/endpoint.ts';
import { namespaceOf } from '../core/query.ts';
import { stampFor } from '../core/stamp.ts';
import { variablePurpose } from '../keyring/sealed-fields.ts';
import { editEnvironment, projectOfVariable } from '../projects/environment.ts';
import type { VariableContext } from './context.ts';
import { decryptVariable, visibleVariable } from './decrypt-variable.ts';

type ApplyArgs = Args<typeof Variables_Apply>;

/** Handles Variables.Apply: authorizes and performs one set, delete, check-and-set or lock operation. */
export async function applyVariable(
  context: VariableContext,
  args: ApplyArgs,
  guard: AccessGuard,
): Promise<Reply<typeof Variables_Apply>> {
  if (!args.Var) throw new AppError('invalid', 'variable missing');
  const namespace = args.Var.Namespace || namespaceOf(args);
  const variable = { ...args.Var, Namespace: namespace };
  const on = { on: 'variable', namespace, path: variable.Path } as const;
  guard.demand({ ...on, capability: args.Op.startsWith('delete') ? 'destroy' : 'write' });
  const isProject = projectOfVariable(context.store.snapshot(), variable) !== undefined;
  const replacesItems =
    ['set', 'cas', 'lock-acquire'].includes(args.Op) && Object.keys(variable.Items ?? {}).length > 0;
  const operation =
    isProject && replacesItems
      ? editOf(context, { op: args.Op, variable, guard })
      : operationOf(context, args.Op, variable);
  const { index, result } = await context.writes.write(`variable ${args.Op}`, (tx) => {
    const outcome = operation(tx);
    return {
      ...outcome,
      shown: isProject && outcome.row ? visibleVariable(context, tx, outcome.row) : undefined,
    };
  });
  const found = result.shown ?? (result.row ? decryptVariable(context, result.row) : null);
  const reply = { Op: args.Op, Input: null, Error: null, Index: index };
  const mayRead = guard.allows({ ...on, capability: 'read' });
  if (result.kind === 'conflict') {
    const conflict = found ?? make(Variable, { Namespace: namespace, Path: variable.Path });
    const Conflict = mayRead ? conflict : { ...conflict, Items: null };
    return { ...reply, Result: mayRead ? 'conflict' : 'conflict-redacted', Conflict, Output: null };
  }
  if (!found) return { ...reply, Result: 'ok', Conflict: null, Output: null };
  // A write-only caller sees only what it wrote. A caller that acquires the lock needs its ID.
  const Items = mayRead ? found.Items : variable.Items;
  const Lock = args.Op === 'lock-acquire' ? (result.row?.Lock ?? null) : (found.Lock ?? null);
  return { ...reply, Result: 'ok', Conflict: null, Output: { ...found, Items, ...(Lock ? { Lock } : {}) } };
}

/** Builds the state operation that replaces the items of a Compose project's variable. */
function editOf(
  context: VariableContext,
  { op, variable, guard }: { readonly op: string; readonly variable: Variable; readonly guard: AccessGuard },
): (tx: Tx) => VariableOutcome {
  if (op === 'lock-acquire')
    throw new AppError(
      'invalid',
      "a lock can't replace the items of a Compose project: acquire it without items",
    );
  // A project has its own limit on the size of its values.
  const Items = Object.fromEntries(Object.keys(variable.Items ?? {}).map((key) => [key, '']));
  throwIfInvalid(validateVariable({ ...variable, Items }));
  const place: VariableRef = { namespace: variable.Namespace, path: variable.Path };
  const check = {
    checkIndex: op === 'cas' ? variable.ModifyIndex : undefined,
    lockId: variable.Lock?.ID ?? '',
  };
  const stamp = stampFor(context);
  return (tx) => {
    const project = projectOfVariable(tx, variable);
    const at = stamp();
    if (!project) return operationOf(context, op, variable)(tx);
    // Writing the stored items again checks the index and the lock.
    const sealed = findVariable(tx, place)?.Sealed ?? context.keyring.seal('{}', variablePurpose(variable));
    const outcome = setVariable(tx, place, { ...check, sealed, nowNs: at.nowNs });
    if (outcome.kind === 'conflict') return outcome;
    editEnvironment(context, tx, { project, variable, caller: guard.caller, stamp: at });
    return { kind: 'ok', row: findVariable(tx, place) };
  };
}

/** Builds the state operation. @throws AppError `invalid` if the variable is invalid */
function operationOf(context: VariableContext, op: string, variable: Variable): (tx: Tx) => VariableOutcome {
  const place: VariableRef = { namespace: variable.Namespace, path: variable.Path };
  const nowNs = context.clock.nowNs();
  const lockId = variable.Lock?.ID ?? '';
  const sealed = (): string =>
    context.keyring.seal(JSON.stringify(variable.Items ?? {}), variablePurpose(variable));
  /** Throws, which undoes the write, if that has made the variable larger than its quota allows. */
  const withinQuota = (tx: Tx, write: () => VariableOutcome): VariableOutcome => {
    const { region } = context.options;
    const check = storageCheck(tx, { namespace: place.namespace, region, kind: 'variables' });
    const before = findVariable(tx, place);
    const outcome = write();
    check((outcome.row?.Sealed.length ?? 0) - (before?.Sealed.length ?? 0));
    return outcome;
  };
  switch (op) {
    case 'set':
    case 'cas': {
      throwIfInvalid(validateVariable(variable));
      const checkIndex = op === 'cas' ? variable.ModifyIndex : undefined;
      const write = { checkIndex, lockId, sealed: sealed(), nowNs };
      return (tx) => withinQuota(tx, () => setVariable(tx, place, write));
    }
    case 'delete':
    case 'delete-cas': {
      const wrong = variablePathError(variable.Path);
      throwIfInvalid(wrong === undefined ? [] : [wrong]);
      const checkIndex = op === 'delete-cas' ? variable.ModifyIndex : undefined;
      return (tx) => deleteVariable(tx, place, { checkIndex, lockId });
    }
    case 'lock-acquire': {
      const wanted = variable.Lock ?? { TTL: 0, LockDelay: 0 };
      throwIfInvalid([...validateVariable(variable, { mayBeEmpty: true }), ...validateLock(wanted)]);
      const lock = { ID: context.random.uuid(), ...lockTimes(wanted) };
      const keep = Object.keys(variable.Items ?? {}).length === 0;
      const write = { lock, sealed: sealed(), keep, nowNs };
      return (tx) => withinQuota(tx, () => lockVariable(tx, place, write));
    }
    case 'lock-release':
      if (lockId === '') throw new AppError('invalid', 'variable missing the ID of its lock');
      return (tx) => unlockVariable(tx, place, { lockId, nowNs, lost: false });
    default:
      throw new AppError('invalid', `unknown operation on a variable: ${JSON.stringify(op.slice(0, 100))}`);
  }
}

function throwIfInvalid(messages: readonly string[]): void {
  if (messages.length > 0) throw new AppError('invalid', formatErrors(messages));
}
