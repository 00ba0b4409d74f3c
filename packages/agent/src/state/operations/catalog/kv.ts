// SPDX-License-Identifier: MPL-2.0
// Keys and their locks. A key that is deleted leaves a trace for a while, so that the index of a list never goes back.

import type { KvPair } from '@serai/api';
import { AppError } from '#base';
import type { StateReader } from '../../reader.ts';
import type { KvTraceRow } from '../../tables/catalog-rows.ts';
import type { Tx } from '../../tx.ts';

export type KvInput = Pick<KvPair, 'Key' | 'Value' | 'Flags' | 'LongFlags'>;

/** Maximum number of KV keys that one operation deletes. The rest of a larger tree is deleted by further operations. */
export const maxKeysDeletedAtOnce = 1_000;
/** Traces are dropped after this, in milliseconds: who waits for a change has asked again by then. */
export const kvTraceLifeMs = 15 * 60_000;

/**
 * Two changes of one key with the same index could not be told apart by who checks and sets: the second waits for the next
 * batch. Called before an operation writes.
 */
export function withOwnIndex(tx: Tx, keys: Iterable<string>): void {
  for (const key of keys) if (tx.get('kvPairs', key)?.ModifyIndex === tx.index) tx.defer();
}

/** Whoever holds its lock goes on to do so. */
export function setKey(tx: Tx, input: KvInput): KvPair {
  const session = tx.get('kvPairs', input.Key)?.Session;
  return put(tx, input, { lockIndex: 0, session });
}

/** undefined: it was changed since. Index 0: only a new one. */
export function checkAndSetKey(tx: Tx, input: KvInput, index: number): KvPair | undefined {
  const existing = tx.get('kvPairs', input.Key);
  return (existing?.ModifyIndex ?? 0) === index ? setKey(tx, input) : undefined;
}

export interface LockInput {
  readonly session: string;
  readonly nowMs: number;
}

/** undefined: somebody else holds it, or lost it a moment ago. @throws AppError for a session that is not there */
export function lockKey(tx: Tx, input: KvInput, { session, nowMs }: LockInput): KvPair | undefined {
  checkSession(tx, session);
  const existing = tx.get('kvPairs', input.Key);
  if ((tx.get('kvTraces', input.Key)?.DelayUntil ?? 0) > nowMs) return undefined;
  const holder = existing?.Session ?? '';
  if (holder !== '' && holder !== session) return undefined;
  const lockIndex = (existing?.LockIndex ?? 0) + (holder === '' ? 1 : 0);
  return put(tx, input, { lockIndex, session });
}

/** undefined: this session does not hold it. */
export function unlockKey(tx: Tx, input: KvInput, session: string): KvPair | undefined {
  if (session === '') throw failure('missing session');
  const existing = tx.get('kvPairs', input.Key);
  if (existing?.Session !== session) return undefined;
  return put(tx, input, { lockIndex: existing.LockIndex, session: undefined });
}

function checkSession(tx: Tx, session: string): void {
  if (session === '') throw failure('missing session');
  if (!tx.get('catalogSessions', session)) throw failure(`invalid session ${JSON.stringify(session)}`);
}

const failure = (text: string): AppError => new AppError('invalid', text, { status: 500 });

function put(
  tx: Tx,
  { Key, Value, Flags, LongFlags }: KvInput,
  lock: { readonly lockIndex: number; readonly session: string | undefined },
): KvPair {
  const existing = tx.get('kvPairs', Key);
  const pair: KvPair = {
    LockIndex: lock.lockIndex,
    Key,
    Flags,
    ...(LongFlags ? { LongFlags } : {}),
    Value: Value === '' ? null : Value,
    ...(lock.session ? { Session: lock.session } : {}),
    CreateIndex: existing?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  };
  if (existing && sameContent(existing, pair)) return existing;
  tx.put('kvPairs', pair);
  const trace = tx.get('kvTraces', Key);
  // What it told of is told by the key itself now.
  if (trace && !trace.Tree && trace.DelayUntil === 0) tx.delete('kvTraces', Key);
  return pair;
}

function sameContent(a: KvPair, b: KvPair): boolean {
  const sameFlags = a.Flags === b.Flags && a.LongFlags === b.LongFlags;
  return a.Value === b.Value && sameFlags && a.LockIndex === b.LockIndex && a.Session === b.Session;
}

export function deleteKey(tx: Tx, key: string, nowMs: number): void {
  if (!tx.get('kvPairs', key)) return;
  tx.delete('kvPairs', key);
  leaveTrace(tx, key, { DeletedIndex: tx.index, Time: nowMs });
}

/** false: it was changed since. One that is not there is as good as deleted. */
export function checkAndDeleteKey(
  tx: Tx,
  key: string,
  by: { readonly index: number; readonly nowMs: number },
) {
  const existing = tx.get('kvPairs', key);
  if (existing && existing.ModifyIndex !== by.index) return false;
  deleteKey(tx, key, by.nowMs);
  return true;
}

/** Returns whether all of it is gone. */
export function deleteTree(tx: Tx, prefix: string, nowMs: number, most = maxKeysDeletedAtOnce): boolean {
  const keys: string[] = [];
  for (const pair of tx.list('kvPairs', { prefix })) {
    if (keys.length > most) break;
    keys.push(pair.Key);
  }
  if (keys.length === 0) return true;
  for (const key of keys.slice(0, most)) tx.delete('kvPairs', key);
  leaveTrace(tx, prefix, { DeletedIndex: tx.index, Time: nowMs, Tree: true });
  return keys.length <= most;
}

/** Its lock was lost: nobody gets it before the delay is over. */
export function delayLock(tx: Tx, key: string, { untilMs, nowMs }: { untilMs: number; nowMs: number }): void {
  leaveTrace(tx, key, { DelayUntil: untilMs, Time: nowMs });
}

function leaveTrace(tx: Tx, Key: string, change: Partial<KvTraceRow>): void {
  const known = tx.get('kvTraces', Key) ?? { Key, Tree: false, DeletedIndex: 0, DelayUntil: 0, Time: 0 };
  tx.put('kvTraces', { ...known, ...change });
}

/** Returns how many there were. */
export function dropOldTraces(tx: Tx, nowMs: number): number {
  const old: string[] = [];
  for (const { Key, Time, DelayUntil } of tx.list('kvTraces')) {
    if (old.length >= maxKeysDeletedAtOnce) break;
    if (Time + kvTraceLifeMs < nowMs && DelayUntil < nowMs) old.push(Key);
  }
  for (const key of old) tx.delete('kvTraces', key);
  return old.length;
}

/** When something below the prefix changed last; for one below which nothing ever was, when anything did. */
export function treeIndex(state: StateReader, prefix: string, pairs: readonly KvPair[]): number {
  let index = 0;
  for (const { ModifyIndex } of pairs) index = Math.max(index, ModifyIndex);
  for (const { DeletedIndex } of state.list('kvTraces', { prefix })) index = Math.max(index, DeletedIndex);
  for (const { Key, DeletedIndex } of state.byIndex('kvTraces', 'tree', 'yes'))
    if (prefix.startsWith(Key)) index = Math.max(index, DeletedIndex);
  return index === 0 ? state.tableIndex('kvPairs', 'kvTraces') : index;
}

/** Approximate size of a key and its value in a JSON response. */
export function pairBytes({ Key, Value }: Pick<KvPair, 'Key' | 'Value'>): number {
  const otherFields = 100;
  return otherFields + Key.length + (Value?.length ?? 0);
}
