// SPDX-License-Identifier: MPL-2.0
// Polls until a condition holds.

import { AppError, type Clock, retry } from '#base';

/** Polling interval in milliseconds. */
const pollMs = 250;

/** The clock, cancellation signal and timeout for polling. */
interface PollOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly forMs: number;
}

/**
 * Waits for a condition during a migration by calling `look` until it returns a result instead of a string that says
 * why it is not ready. The timeout error includes the last such string or error.
 */
export async function pollUntil<T>(
  what: string,
  { clock, signal, forMs }: PollOptions,
  look: () => Promise<T | string>,
): Promise<Exclude<T, string>> {
  return await retry({ clock, signal }, { everyMs: pollMs, forMs, when: () => true }, async () => {
    const seen = await look().catch((error: unknown) => AppError.from(error).message);
    if (typeof seen === 'string') throw new AppError('timeout', `${what}: ${seen}`);
    return seen as Exclude<T, string>;
  });
}
