// SPDX-License-Identifier: MPL-2.0
// The schedule for certificate renewals, retries and expiry warnings.

import { jitteredBackoffMs, type Random } from '#base';

/** When a certificate was issued and when it expires, in Unix milliseconds. */
export interface Lifetime {
  readonly issuedMs: number;
  readonly notAfterMs: number;
}

/**
 * Returns when to renew a certificate: at a random point between 50% and 80% of its lifetime, which spreads renewals
 * out.
 */
export function renewAtMs({ issuedMs, notAfterMs }: Lifetime, random: Random): number {
  return issuedMs + (notAfterMs - issuedMs) * (0.5 + 0.3 * random.float());
}

/**
 * Returns the backoff in milliseconds after a failed renewal. It doubles from 1 s up to a twentieth of the lifetime or
 * 5 minutes, with 50% jitter.
 */
export function renewalBackoffMs(
  attempt: number,
  { issuedMs, notAfterMs }: Lifetime,
  random: Random,
): number {
  const maxMs = Math.min(300_000, Math.max(1_000, (notAfterMs - issuedMs) / 20));
  return jitteredBackoffMs({ minMs: 1_000, maxMs, jitter: [0.5, 1] }, attempt, random.float());
}

/** Percentages of a certificate's remaining lifetime at which a warning is due. 0 means expired. */
const expiryLevels = [50, 20, 5, 0] as const;
/** A percentage of remaining certificate lifetime at which a warning is due. */
export type ExpiryLevel = (typeof expiryLevels)[number];

/**
 * Returns the lowest warning threshold (50, 20, 5 or 0 percent of its lifetime left) that a certificate has reached, or
 * undefined while more than half of its lifetime remains.
 */
export function expiryLevel({ issuedMs, notAfterMs }: Lifetime, nowMs: number): ExpiryLevel | undefined {
  const totalMs = notAfterMs - issuedMs;
  const left = totalMs <= 0 ? 0 : (100 * (notAfterMs - nowMs)) / totalMs;
  let reached: ExpiryLevel | undefined;
  for (const level of expiryLevels) if (left <= level) reached = level;
  return reached;
}
