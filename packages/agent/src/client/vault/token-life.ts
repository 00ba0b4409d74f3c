// SPDX-License-Identifier: MPL-2.0
// Decides when a task's Vault token is renewed or replaced. Each task picks a random time in the middle third of the
// lease, which spreads out tasks that started together. Pure.

import { type JitteredBackoff, jitteredBackoffMs } from '#base';

export interface TokenLife {
  /** of the last answer about it; 0: it does not run out */
  readonly leaseMs: number;
  /** that it began with: a shorter one later means that its end is near */
  readonly firstLeaseMs: number;
  readonly renewable: boolean;
  /** Unix milliseconds of that answer */
  readonly sinceMs: number;
}

export type NextStep =
  | { readonly kind: 'none' }
  | { readonly kind: 'renew' | 'replace'; readonly afterMs: number };

/** Parts of a lease between which it is renewed. */
const renewFrom = 1 / 3;
const renewTo = 2 / 3;
/** Parts of it between which a token is replaced that can't be renewed: late, since the task notices. */
const replaceFrom = 0.8;
const replaceTo = 0.9;
/** What is overdue, e.g. since the agent was off, is done within this time, but not all at once. Milliseconds. */
const overdueSpreadMs = 10_000;

const retryBackoff: JitteredBackoff = { minMs: 5_000, maxMs: 300_000, jitter: [0.5, 1.5] };

/** Decides whether and when to renew or replace a Vault token. @param random jitter, 0 ≤ x < 1 */
export function nextStep(life: TokenLife, nowMs: number, random: number): NextStep {
  const { leaseMs, firstLeaseMs, renewable, sinceMs } = life;
  if (leaseMs === 0) return { kind: 'none' };
  const renews = renewable && leaseMs > firstLeaseMs * renewFrom;
  const [from, to] = renews ? [renewFrom, renewTo] : [replaceFrom, replaceTo];
  const dueMs = sinceMs + leaseMs * (from + (to - from) * random);
  const afterMs = dueMs > nowMs ? dueMs - nowMs : overdueSpreadMs * random;
  return { kind: renews ? 'renew' : 'replace', afterMs };
}

/**
 * Returns the jittered exponential backoff in milliseconds after failed Vault calls, so that a recovering Vault is not
 * flooded.
 */
export function retryAfterMs(failures: number, random: number): number {
  return jitteredBackoffMs(retryBackoff, failures - 1, random);
}

/** Whether a Vault token is recent enough to start a task without contacting Vault. */
export function isFresh({ leaseMs, sinceMs }: TokenLife, nowMs: number): boolean {
  return leaseMs === 0 || nowMs < sinceMs + leaseMs * renewTo;
}
