// SPDX-License-Identifier: MPL-2.0
// A change notification that wakes all current waiters and keeps no state.

import type { Clock } from '../time/clock.ts';

/**
 * An in-process change signal: callers wait on it asynchronously, and each notification wakes all current waiters. It
 * keeps no state, so later waiters don't see earlier notifications.
 */
export class Notifier {
  #waiters = new Set<() => void>();

  /** Resolves when any of the notifiers notifies, or after the timeout; rejects when aborted. */
  static anyWithin(
    notifiers: readonly Notifier[],
    timeoutMs: number,
    { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  ): Promise<void> {
    const done = new AbortController();
    const either = AbortSignal.any([signal, done.signal]);
    const waits = [clock.sleep(timeoutMs, either), ...notifiers.map((notifier) => notifier.next(either))];
    return Promise.race(waits).finally(() => done.abort());
  }

  notify(): void {
    const waiters = this.#waiters;
    this.#waiters = new Set();
    for (const wake of waiters) wake();
  }

  /** Resolves with the next `notify`; rejects with the signal's reason when aborted. */
  next(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) {
        reject(signal.reason);
        return;
      }
      const wake = (): void => {
        signal?.removeEventListener('abort', onAbort);
        resolve();
      };
      const onAbort = (): void => {
        this.#waiters.delete(wake);
        reject(signal?.reason);
      };
      this.#waiters.add(wake);
      signal?.addEventListener('abort', onAbort, { once: true });
    });
  }
}
