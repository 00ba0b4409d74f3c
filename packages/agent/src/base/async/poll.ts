// SPDX-License-Identifier: MPL-2.0
// Repeats work at a fixed interval, until it has a result or stops failing.

import type { Clock } from '../time/clock.ts';

interface Waiter {
  readonly clock: Pick<Clock, 'sleep' | 'monotonicMs'>;
  /** Interrupts the pause between attempts, with its reason as the error. */
  readonly signal?: AbortSignal;
}

/** The limits are checked after each attempt, so there is always one, and none is cut short. */
interface Schedule {
  readonly everyMs: number;
  readonly forMs?: number;
  /** Maximum number of attempts after the first. */
  readonly retries?: number;
  /** Called before each pause, with the number of earlier pauses. */
  readonly onWait?: (waits: number) => void;
}

/** Calls `look` until it returns something other than undefined or false. Returns undefined at a limit. */
export async function poll<T>(
  { clock, signal }: Waiter,
  { everyMs, forMs, retries = Infinity, onWait }: Schedule,
  look: () => Promise<T | false | undefined>,
): Promise<T | undefined> {
  const endMs = forMs === undefined ? undefined : clock.monotonicMs() + forMs;
  for (let waits = 0; ; waits++) {
    const found = await look();
    if (found !== undefined && found !== false) return found;
    if (waits >= retries || (endMs !== undefined && clock.monotonicMs() >= endMs)) return undefined;
    onWait?.(waits);
    await clock.sleep(everyMs, signal);
  }
}

/** Repeats `work` after each error that `when` accepts. @throws any other error, or the last one at a limit */
export async function retry<T>(
  waiter: Waiter,
  schedule: Schedule & { readonly when: (error: unknown) => boolean },
  work: () => Promise<T>,
): Promise<T> {
  let failure: unknown;
  const done = await poll(waiter, schedule, async () => {
    try {
      return { value: await work() };
    } catch (error) {
      if (!schedule.when(error)) throw error;
      failure = error;
      return undefined;
    }
  });
  if (!done) throw failure;
  return done.value;
}
