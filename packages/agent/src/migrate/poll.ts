// SPDX-License-Identifier: MPL-2.0
// Asking again until something is so.

import { AppError, type Clock } from '#base';

/** Between two looks. Milliseconds. */
const pollMs = 250;

export interface WaitOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly forMs: number;
}

/** `look` gives undefined while it is not so; when it never is, the error has the last reason. */
export async function until<T>(
  what: string,
  { clock, signal, forMs }: WaitOptions,
  look: () => Promise<T | string>,
): Promise<Exclude<T, string>> {
  const endMs = clock.monotonicMs() + forMs;
  for (;;) {
    const seen = await look().catch((error: unknown) => AppError.from(error).message);
    if (typeof seen !== 'string') return seen as Exclude<T, string>;
    if (clock.monotonicMs() >= endMs) throw new AppError('timeout', `${what}: ${seen}`);
    await clock.sleep(pollMs, signal);
  }
}
