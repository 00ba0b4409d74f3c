// SPDX-License-Identifier: MPL-2.0
// Exponential backoff: the delay before each retry. Pure; the caller counts retries, draws the random number and sleeps.

/** A delay that starts at `minMs` and is multiplied by `factor` on each retry, up to `maxMs`. */
export interface Backoff {
  readonly minMs: number;
  /** Applied before jitter. Takes precedence over `minMs`. */
  readonly maxMs: number;
  /** Default: 2. */
  readonly factor?: number;
}

/** The range of a random multiplier: `[0.5, 1]` shortens a delay by up to half. */
export type Jitter = readonly [from: number, to: number];

/** An exponential retry backoff whose delays are multiplied by a random factor. */
export interface JitteredBackoff extends Backoff {
  readonly jitter: Jitter;
}

/** Returns the delay before a retry, without jitter. Retry 0 waits `minMs`. */
export function backoffMs({ minMs, maxMs, factor = 2 }: Backoff, retry: number): number {
  // The power overflows after enough retries, and 0 * Infinity is NaN.
  return minMs === 0 ? 0 : Math.min(maxMs, minMs * factor ** retry);
}

/**
 * Returns the delay before a retry, with jitter.
 * @param random a value of `Random.float()`
 */
export function jitteredBackoffMs(backoff: JitteredBackoff, retry: number, random: number): number {
  return withJitter(backoffMs(backoff, retry), backoff.jitter, random);
}

/**
 * Randomizes a delay so that callers that failed together do not retry together.
 * @param random a value of `Random.float()`
 */
export function withJitter(delayMs: number, [from, to]: Jitter, random: number): number {
  return delayMs * (from + (to - from) * random);
}
