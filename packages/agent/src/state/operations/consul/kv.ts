// SPDX-License-Identifier: MPL-2.0
// State operations for KV keys and their locks. A deleted key leaves a tombstone (a trace) for a while, so that a
// listing's index never decreases.

import type { KvPair } from '@serai/api';
import { rejected500 } from '#base';
import type { StateReader } from '../../reader.ts';
import type { KvTombstoneRow } from '../../tables/consul-rows.ts';
import type { Tx } from '../../tx.ts';

/** The fields of a Consul KV pair that the writer supplies, as opposed to those that the store maintains. */
export type KvInput = Pick<KvPair, 'Key' | 'Value' | 'Flags' | 'LongFlags'>;

/** Maximum number of KV keys that one operation deletes. The rest of a larger tree is deleted by further operations. */
export const maxKeysDeletedAtOnce = 1_000;
/**
 * Time in milliseconds for which the tombstone (deletion marker) of a Consul KV key is kept. By then, every blocking
 * query has been repeated.
 */
export const kvTombstoneTtlMs = 15 * 60_000;

/**
 * Defers a Consul KV write to the next commit if one of the keys already changed in this one, because check-and-set
 * could not distinguish two changes with the same index. Call it before writing.
 */
export function withOwnIndex(tx: Tx, keys: Iterable<string>): void {
  for (const key of keys) if (tx.get('kvPairs', key)?.ModifyIndex === tx.index) tx.defer();
}

/** Sets a KV key. A session that holds its lock keeps it. */
export function setKey(tx: Tx, input: KvInput): KvPair {
  const session = tx.get('kvPairs', input.Key)?.Session;
  return put(tx, input, { lockIndex: 0, session });
}

/**
 * Sets a KV key if its modify index equals `index`, where 0 means that it must not exist. Returns undefined otherwise.
 */
export function checkAndSetKey(tx: Tx, input: KvInput, index: number): KvPair | undefined {
  const existing = tx.get('kvPairs', input.Key);
  return (existing?.ModifyIndex ?? 0) === index ? setKey(tx, input) : undefined;
}

/** The session that acquires a KV lock, and the current time for the lock delay. */
export interface LockInput {
  readonly session: string;
  readonly nowMs: number;
}

/**
 * Sets a KV key and acquires its lock. Returns undefined if another session holds the lock or the lock delay is in
 * effect.
 * @throws AppError if the session does not exist
 */
export function lockKey(tx: Tx, input: KvInput, { session, nowMs }: LockInput): KvPair | undefined {
  checkSession(tx, session);
  const existing = tx.get('kvPairs', input.Key);
  if ((tx.get('kvTraces', input.Key)?.DelayUntil ?? 0) > nowMs) return undefined;
  const holder = existing?.Session ?? '';
  if (holder !== '' && holder !== session) return undefined;
  const lockIndex = (existing?.LockIndex ?? 0) + (holder === '' ? 1 : 0);
  return put(tx, input, { lockIndex, session });
}

/** Sets a KV key and releases its lock. Returns undefined if the session does not hold the lock. */
export function unlockKey(tx: Tx, input: KvInput, session: string): KvPair | undefined {
  if (session === '') throw rejected500('missing session');
  const existing = tx.get('kvPairs', input.Key);
  if (existing?.Session !== session) return undefined;
  return put(tx, input, { lockIndex: existing.LockIndex, session: undefined });
}

function checkSession(tx: Tx, session: string): void {
  if (session === '') throw rejected500('missing session');
  if (!tx.get('catalogSessions', session)) throw rejected500(`invalid session ${JSON.stringify(session)}`);
}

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
  // The new key's own index supersedes the tombstone.
  if (trace && !trace.Tree && trace.DelayUntil === 0) tx.delete('kvTraces', Key);
  return pair;
}

function sameContent(a: KvPair, b: KvPair): boolean {
  const sameFlags = a.Flags === b.Flags && a.LongFlags === b.LongFlags;
  return a.Value === b.Value && sameFlags && a.LockIndex === b.LockIndex && a.Session === b.Session;
}

/** Deletes a KV key and leaves a tombstone. */
export function deleteKey(tx: Tx, key: string, nowMs: number): void {
  if (!tx.get('kvPairs', key)) return;
  tx.delete('kvPairs', key);
  leaveTrace(tx, key, { DeletedIndex: tx.index, Time: nowMs });
}

/** Deletes a KV key if its modify index matches, and returns false if it does not. A missing key counts as deleted. */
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

/** Deletes up to `most` KV keys with a prefix. Returns whether none remain. */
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

/** Starts the lock delay of a KV key whose lock was lost. No session can acquire it before `untilMs`. */
export function delayLock(tx: Tx, key: string, { untilMs, nowMs }: { untilMs: number; nowMs: number }): void {
  leaveTrace(tx, key, { DelayUntil: untilMs, Time: nowMs });
}

function leaveTrace(tx: Tx, Key: string, change: Partial<KvTombstoneRow>): void {
  const known = tx.get('kvTraces', Key) ?? { Key, Tree: false, DeletedIndex: 0, DelayUntil: 0, Time: 0 };
  tx.put('kvTraces', { ...known, ...change });
}

/** Deletes expired KV tombstones and returns their number. */
export function deleteExpiredTombstones(tx: Tx, nowMs: number): number {
  const old: string[] = [];
  for (const { Key, Time, DelayUntil } of tx.list('kvTraces')) {
    if (old.length >= maxKeysDeletedAtOnce) break;
    if (Time + kvTombstoneTtlMs < nowMs && DelayUntil < nowMs) old.push(Key);
  }
  for (const key of old) tx.delete('kvTraces', key);
  return old.length;
}

/**
 * Returns the index for blocking queries on a Consul KV prefix: that of the last change below it, or of the last change
 * at all if the prefix never had keys.
 */
export function treeIndex(state: StateReader, prefix: string, pairs: readonly KvPair[]): number {
  let index = 0;
  for (const { ModifyIndex } of pairs) index = Math.max(index, ModifyIndex);
  for (const { DeletedIndex } of state.list('kvTraces', { prefix })) index = Math.max(index, DeletedIndex);
  for (const { Key, DeletedIndex } of state.byIndex('kvTraces', 'tree', 'yes'))
    if (prefix.startsWith(Key)) index = Math.max(index, DeletedIndex);
  return index === 0 ? state.tableIndex('kvPairs', 'kvTraces') : index;
}

/** Returns the approximate size in bytes of a Consul KV pair in a JSON response. */
export function pairBytes({ Key, Value }: Pick<KvPair, 'Key' | 'Value'>): number {
  const otherFields = 100;
  return otherFields + Key.length + (Value?.length ?? 0);
}
