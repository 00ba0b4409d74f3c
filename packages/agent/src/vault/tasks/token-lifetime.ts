// SPDX-License-Identifier: MPL-2.0
// Decides when a task's Vault token is renewed or replaced. Each task picks a random time in the middle third of the
// lease, which spreads out tasks that started together. Pure.

import { type JitteredBackoff, jitteredBackoffMs } from '#base';

/** The lease of a Vault token or secret. */
export interface VaultLease {
  /** Duration from the latest response. 0 means that it never expires. */
  readonly leaseMs: number;
  /** The initial duration. A much shorter renewal means that the maximum TTL is near. */
  readonly firstLeaseMs: number;
  readonly renewable: boolean;
  /** Time of the latest response, in Unix milliseconds. */
  readonly sinceMs: number;
}

/** Whether to renew or replace a task's Vault token next, or do nothing, and after how many milliseconds. */
export type LeaseStep =
  | { readonly kind: 'none' }
  | { readonly kind: 'renew' | 'replace'; readonly afterMs: number };

/** A token is renewed between these fractions of its lease. */
const renewFrom = 1 / 3;
const renewTo = 2 / 3;
/** A non-renewable token is replaced between these fractions: late, because replacing it disturbs the task. */
const replaceFrom = 0.8;
const replaceTo = 0.9;
/** Overdue renewals, such as after an agent restart, are spread over this many milliseconds. */
const overdueSpreadMs = 10_000;

const retryBackoff: JitteredBackoff = { minMs: 5_000, maxMs: 300_000, jitter: [0.5, 1.5] };

/** Decides whether and when to renew or replace a Vault token. @param random jitter, 0 ≤ x < 1 */
export function nextLeaseStep(tokenLease: VaultLease, nowMs: number, random: number): LeaseStep {
  const { leaseMs, firstLeaseMs, renewable, sinceMs } = tokenLease;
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
export function vaultBackoffMs(failures: number, random: number): number {
  return jitteredBackoffMs(retryBackoff, failures - 1, random);
}

/** Whether a Vault token is recent enough to start a task without contacting Vault. */
export function isLeaseFresh({ leaseMs, sinceMs }: VaultLease, nowMs: number): boolean {
  return leaseMs === 0 || nowMs < sinceMs + leaseMs * renewTo;
}
