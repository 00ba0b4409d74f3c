// SPDX-License-Identifier: MPL-2.0
// State operations for catalog sessions, which hold KV locks and end when their node is removed, a check fails or their
// TTL expires.

import type { CatalogSession } from '@serai/api';
import { AppError, rejected500 } from '#base';
import { catalogKey, catalogNodeKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';
import { delayLock, deleteKey } from './kv.ts';

/** Maximum lock delay in milliseconds, during which a lost lock can't be acquired. A longer one has this effect. */
const maxLockDelayMs = 60_000;

/** Maximum number of a job's own Consul sessions. A task that creates more gets a 413. */
const maxJobSessions = 256;
/** Maximum size in bytes of one of a job's own Consul sessions, as JSON. A larger one gets a 413. */
const maxJobSessionBytes = 4_096;

/** Returns the `Job` of a job's own sessions. */
export const sessionOwner = (namespace: string, jobId: string): string => `${namespace}/${jobId}`;

function checkJobLimits(tx: Tx, session: CatalogSession): void {
  if (!session.Job) return;
  const tooMuch = (text: string): AppError => new AppError('limit', text, { status: 413 });
  if (Buffer.byteLength(JSON.stringify(session)) > maxJobSessionBytes)
    throw tooMuch(
      `A job's session may have ${maxJobSessionBytes} bytes: shorten its name or its list of checks`,
    );
  if (tx.byIndex('catalogSessions', 'job', session.Job).length >= maxJobSessions)
    throw tooMuch(
      `Job ${session.Job} already has ${maxJobSessions} sessions: destroy unused ones, and give new ones a TTL`,
    );
}

/**
 * Creates a Consul session, which can hold KV locks.
 * @throws AppError if its node is missing, or one of its checks is missing or critical
 */
export function createSession(tx: Tx, session: CatalogSession): CatalogSession {
  checkJobLimits(tx, session);
  if (!tx.get('catalogNodes', catalogNodeKey(session.Node))) throw rejected500('Missing node registration');
  for (const id of checksOf(session)) {
    const check = tx.get('catalogChecks', catalogKey(session.Node, id));
    if (!check) throw rejected500(`Missing check '${id}' registration`);
    if (check.Status === 'critical') throw rejected500(`Check '${id}' is in critical state`);
  }
  const row = { ...session, CreateIndex: tx.index, ModifyIndex: tx.index };
  tx.put('catalogSessions', row);
  return row;
}

function checksOf({ NodeChecks, ServiceChecks }: CatalogSession): string[] {
  return [...(NodeChecks ?? []), ...(ServiceChecks ?? []).map(({ ID }) => ID)];
}

/** Ends a Consul session. The KV keys that it locked are released or deleted, according to its `Behavior`. */
export function endSession(tx: Tx, id: string, nowMs: number): void {
  const session = tx.get('catalogSessions', id);
  if (!session) return;
  tx.delete('catalogSessions', id);
  const untilMs = nowMs + Math.min(session.LockDelay / 1e6, maxLockDelayMs);
  for (const pair of [...tx.byIndex('kvPairs', 'session', id)]) {
    if (session.Behavior === 'delete') deleteKey(tx, pair.Key, nowMs);
    else {
      const { Session: _, ...free } = pair;
      tx.put('kvPairs', { ...free, ModifyIndex: tx.index });
    }
    if (session.LockDelay > 0) delayLock(tx, pair.Key, { untilMs, nowMs });
  }
  for (const query of [...tx.byIndex('preparedQueries', 'session', id)])
    tx.delete('preparedQueries', query.ID);
}

/**
 * Ends the Consul sessions that depend on a health check that became critical or was removed. Without `check`, ends all
 * sessions of the node.
 */
export function endSessionsOf(
  tx: Tx,
  of: { readonly node: string; readonly check?: string },
  nowMs: number,
): void {
  for (const session of [...tx.byIndex('catalogSessions', 'node', catalogNodeKey(of.node))])
    if (of.check === undefined || checksOf(session).includes(of.check)) endSession(tx, session.ID, nowMs);
}

/** Ends the sessions of a job that is deleted. No lock delay applies, since only that job used their keys. */
export function endSessionsOfJob(tx: Tx, namespace: string, jobId: string): void {
  for (const { ID } of [...tx.byIndex('catalogSessions', 'job', sessionOwner(namespace, jobId))])
    endSession(tx, ID, 0);
}
