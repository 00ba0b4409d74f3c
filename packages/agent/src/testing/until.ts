// SPDX-License-Identifier: MPL-2.0
import { systemClock } from '#base';

/** Timeout of `until` in milliseconds, generous for a loaded machine. */
const timeoutMs = 120_000;

/** Polls every 20 ms, in real time, until the condition holds. @throws after two minutes */
export async function until(condition: () => boolean | Promise<boolean>, what?: string): Promise<void> {
  const endMs = systemClock.monotonicMs() + timeoutMs;
  while (!(await condition())) {
    if (systemClock.monotonicMs() > endMs)
      throw new Error(`never came true: ${what ?? condition.toString()}`);
    await systemClock.sleep(20);
  }
}

/** Returns the promise's result, or undefined if it takes longer than `ms`. */
export async function within<T>(work: Promise<T>, ms: number): Promise<T | undefined> {
  const over = new AbortController();
  const late = systemClock.sleep(ms, over.signal).then(
    () => undefined,
    () => undefined,
  );
  return await Promise.race([work, late]).finally(() => over.abort());
}
