// SPDX-License-Identifier: MPL-2.0
// Variables: set, check and set, delete, lock. Each write has an index of its own, so that check-and-set can tell any two
// of them apart.

import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import { variableKey } from '../../tables/keys.ts';
import type { VariableLockRow, VariableRow } from '../../tables/secret-rows.ts';
import type { Tx } from '../../tx.ts';

/** The namespace and path that identify a variable. */
export interface VariableRef {
  readonly namespace: string;
  readonly path: string;
}

/** The result of a variable write: success, or a check-and-set or lock conflict. */
export type VariableOutcome =
  /** `row` is undefined after a deletion. */
  | { readonly kind: 'ok'; readonly row: VariableRow | undefined }
  /** `row` is the conflicting variable, or undefined if one was expected and none exists. */
  | { readonly kind: 'conflict'; readonly row: VariableRow | undefined };

/** Finds a stored variable, which is still encrypted. */
export const findVariable = (state: StateReader, { namespace, path }: VariableRef): VariableRow | undefined =>
  state.get('variables', variableKey(namespace, path));

/** The preconditions of a variable write. */
interface VariableCheck {
  /** The required ModifyIndex. 0 means that the variable must not exist. */
  readonly checkIndex?: number | undefined;
  /** The caller's lock ID, or '' if it holds no lock. */
  readonly lockId: string;
}

/** Looks up the variable and checks the preconditions. */
function checked(
  tx: Tx,
  place: VariableRef,
  { checkIndex, lockId }: VariableCheck,
): { readonly existing: VariableRow | undefined; readonly conflict: boolean } {
  const existing = findVariable(tx, place);
  if (existing?.ModifyIndex === tx.index) tx.defer();
  const changed = checkIndex !== undefined && checkIndex !== (existing?.ModifyIndex ?? 0);
  const locked = existing?.Lock ? existing.Lock.ID !== lockId : lockId !== '';
  return { existing, conflict: changed || locked };
}

/** Creates or updates a variable with encrypted items, unless a precondition fails. */
export function setVariable(
  tx: Tx,
  place: VariableRef,
  write: VariableCheck & { readonly sealed: string; readonly nowNs: number },
): VariableOutcome {
  if (!tx.namespace(place.namespace)) throw noNamespace(place.namespace);
  const { existing, conflict } = checked(tx, place, write);
  if (conflict) return { kind: 'conflict', row: existing };
  return { kind: 'ok', row: put(tx, place, existing, write) };
}

/** Deletes a variable, unless a precondition fails. */
export function deleteVariable(tx: Tx, place: VariableRef, check: VariableCheck): VariableOutcome {
  const { existing, conflict } = checked(tx, place, check);
  if (conflict) return { kind: 'conflict', row: existing };
  tx.delete('variables', variableKey(place.namespace, place.path));
  return { kind: 'ok', row: undefined };
}

function put(
  tx: Tx,
  { namespace, path }: VariableRef,
  existing: VariableRow | undefined,
  change: { readonly sealed: string; readonly nowNs: number } & Partial<
    Pick<VariableRow, 'Lock' | 'LockDelayUntil'>
  >,
): VariableRow {
  const row: VariableRow = {
    Namespace: namespace,
    Path: path,
    CreateIndex: existing?.CreateIndex ?? tx.index,
    CreateTime: existing?.CreateTime ?? change.nowNs,
    ModifyIndex: tx.index,
    ModifyTime: change.nowNs,
    Sealed: change.sealed,
    Lock: change.Lock === undefined ? (existing?.Lock ?? null) : change.Lock,
    LockDelayUntil: change.LockDelayUntil ?? existing?.LockDelayUntil ?? 0,
  };
  tx.put('variables', row);
  return row;
}

/**
 * Acquires a variable's lock, creating the variable if necessary. `write.sealed` holds its new encrypted items, and
 * `write.keep` keeps the existing items instead.
 */
export function lockVariable(
  tx: Tx,
  place: VariableRef,
  write: {
    readonly lock: VariableLockRow;
    readonly sealed: string;
    readonly keep: boolean;
    readonly nowNs: number;
  },
): VariableOutcome {
  if (!tx.namespace(place.namespace)) throw noNamespace(place.namespace);
  const existing = findVariable(tx, place);
  if (existing?.ModifyIndex === tx.index) tx.defer();
  if (existing?.Lock || (existing?.LockDelayUntil ?? 0) > write.nowNs / 1e6) {
    return { kind: 'conflict', row: existing };
  }
  const sealed = write.keep && existing ? existing.Sealed : write.sealed;
  const change = { sealed, nowNs: write.nowNs, Lock: write.lock, LockDelayUntil: 0 };
  return { kind: 'ok', row: put(tx, place, existing, change) };
}

/**
 * Releases a variable's lock. `lost` means that its TTL expired, so the lock delay applies before anyone can acquire
 * it.
 */
export function unlockVariable(
  tx: Tx,
  place: VariableRef,
  by: { readonly lockId: string; readonly nowNs: number; readonly lost: boolean },
): VariableOutcome {
  const existing = findVariable(tx, place);
  if (existing?.ModifyIndex === tx.index) tx.defer();
  if (!existing?.Lock || existing.Lock.ID !== by.lockId) return { kind: 'conflict', row: existing };
  const LockDelayUntil = by.lost ? Math.ceil((by.nowNs + existing.Lock.LockDelay) / 1e6) : 0;
  const change = { sealed: existing.Sealed, nowNs: by.nowNs, Lock: null, LockDelayUntil };
  return { kind: 'ok', row: put(tx, place, existing, change) };
}

const noNamespace = (name: string): AppError =>
  new AppError('invalid', `nonexistent namespace ${JSON.stringify(name)}`, { status: 500 });
