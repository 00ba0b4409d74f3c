// SPDX-License-Identifier: MPL-2.0
// Calls that stay open: streams and queries that wait. Each is asked again when a token, a policy or a role changed and
// when its token expires, and ends at once when it would be refused now.

import { AppError, type Clock, type Timer } from '#base';
import type { Authority } from './authorizer.ts';
import type { Guard } from './guard.ts';

/** Longest timer in milliseconds; a token that expires later is looked at again then. */
const longestWaitMs = 24 * 3_600_000;
/** Milliseconds between two looks at whether a task that calls still runs. */
const workloadCheckMs = 1_000;

export class Holds {
  readonly #deps: { readonly authority: Authority; readonly clock: Clock };
  readonly #open = new Set<() => void>();

  constructor(dependencies: { readonly authority: Authority; readonly clock: Clock }) {
    this.#deps = dependencies;
    dependencies.authority.onChange(() => {
      for (const check of [...this.#open]) check();
    });
  }

  get size(): number {
    return this.#open.size;
  }

  /** Runs the call with a signal that also aborts when its caller may not have it any more; then it rejects with why. */
  async run<T>(guard: Guard, signal: AbortSignal, call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    if (!this.#deps.authority.enabled) return await call(signal);
    const ended = new AbortController();
    let timer: Timer | undefined;
    const check = (): void => {
      timer?.cancel();
      try {
        guard.again();
        timer = this.#untilExpiry(guard, check);
      } catch (error) {
        ended.abort(AppError.from(error));
      }
    };
    this.#open.add(check);
    timer = this.#untilExpiry(guard, check);
    try {
      return await call(AbortSignal.any([signal, ended.signal]));
    } catch (error) {
      throw ended.signal.aborted ? ended.signal.reason : error;
    } finally {
      this.#open.delete(check);
      timer?.cancel();
    }
  }

  #untilExpiry(guard: Guard, check: () => void): Timer | undefined {
    const { expiresMs, kind } = guard.knownCaller ?? {};
    // A task is somebody only while it runs.
    const most = kind === 'workload' ? workloadCheckMs : longestWaitMs;
    if (expiresMs === undefined && kind !== 'workload') return undefined;
    const leftMs = Math.max(0, (expiresMs ?? Number.POSITIVE_INFINITY) - this.#deps.clock.nowMs());
    return this.#deps.clock.after(Math.min(leftMs, most), check, { unref: true });
  }
}
