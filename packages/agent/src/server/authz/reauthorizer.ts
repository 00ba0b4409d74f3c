// SPDX-License-Identifier: MPL-2.0
// Reauthorizes streams and blocking queries when a token, policy or role changes and when their token expires.

import { AppError, type Clock, type Timer } from '#base';
import type { RegionAuthorizer } from './authorizer.ts';
import type { AccessGuard } from './guard.ts';

/** Longest delay before an open call's token expiration is checked again, in milliseconds. */
const longestWaitMs = 24 * 3_600_000;
/** Interval for checking that the task behind an open call still runs, in milliseconds. */
const workloadCheckMs = 1_000;

/** Ends streaming RPCs and blocking queries as soon as their caller loses the ACL permission for them. */
export class Reauthorizer {
  readonly #deps: { readonly authorizer: RegionAuthorizer; readonly clock: Clock };
  readonly #open = new Set<() => void>();

  constructor(dependencies: { readonly authorizer: RegionAuthorizer; readonly clock: Clock }) {
    this.#deps = dependencies;
    dependencies.authorizer.onChange(() => {
      for (const check of [...this.#open]) check();
    });
  }

  get size(): number {
    return this.#open.size;
  }

  /** Runs a call with a signal that also aborts when the caller loses permission. It then rejects with the denial. */
  async run<T>(
    guard: AccessGuard,
    signal: AbortSignal,
    call: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    if (!this.#deps.authorizer.enabled) return await call(signal);
    const ended = new AbortController();
    let timer: Timer | undefined;
    const check = (): void => {
      timer?.cancel();
      try {
        guard.recheck();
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

  #untilExpiry(guard: AccessGuard, check: () => void): Timer | undefined {
    const { expiresMs, kind } = guard.knownCaller ?? {};
    // A workload identity is only valid while its task runs.
    const most = kind === 'workload' ? workloadCheckMs : longestWaitMs;
    if (expiresMs === undefined && kind !== 'workload') return undefined;
    const leftMs = Math.max(0, (expiresMs ?? Number.POSITIVE_INFINITY) - this.#deps.clock.nowMs());
    return this.#deps.clock.after(Math.min(leftMs, most), check, { unref: true });
  }
}
