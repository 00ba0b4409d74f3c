// SPDX-License-Identifier: MPL-2.0
// Combines the caller's cancellation and a timeout into one abort signal.

import { AppError, type Clock } from '#base';
import type { CallOptions } from './caller.ts';

/** An abort signal that fires when an RPC times out or is canceled. `done` must be called to release it. */
export interface Deadline {
  readonly signal: AbortSignal;
  /** Rejects with the AppError when the signal fires first. */
  race<T>(work: Promise<T> | T): Promise<T>;
  /** Fires the signal with this reason. */
  fail(reason: AppError): void;
  /** Ends the timer and the listeners; `abort` also fires the signal. */
  done(options?: { abort: boolean }): void;
}

/**
 * Creates an abort signal that fires when an RPC times out or its caller cancels it. `what` names the call in errors.
 */
export function deadline(clock: Clock, options: CallOptions | undefined, what: string): Deadline {
  const own = new AbortController();
  const outer = options?.signal;
  // A plain set, because abort listeners cost more than many calls do.
  const racing = new Set<(reason: AppError) => void>();
  const abort = (reason: AppError): void => {
    if (own.signal.aborted) return;
    own.abort(reason);
    for (const reject of racing) reject(reason);
  };
  const onAbort = (): void => abort(canceled(what, outer?.reason));
  if (outer?.aborted) onAbort();
  else outer?.addEventListener('abort', onAbort, { once: true });
  const timeoutMs = options?.timeoutMs;
  const timer =
    timeoutMs === undefined
      ? undefined
      : clock.after(timeoutMs, () =>
          abort(new AppError('timeout', `${what}: no answer within ${timeoutMs} ms`)),
        );
  return {
    signal: own.signal,
    race: (work) =>
      new Promise((resolve, reject) => {
        // The work continues regardless, and may fail after the caller has stopped waiting.
        if (own.signal.aborted) reject(own.signal.reason);
        else racing.add(reject);
        Promise.resolve(work).then(
          (result) => {
            racing.delete(reject);
            resolve(result);
          },
          (error: unknown) => {
            racing.delete(reject);
            reject(error);
          },
        );
      }),
    fail: abort,
    done: (end) => {
      timer?.cancel();
      outer?.removeEventListener('abort', onAbort);
      if (end?.abort) abort(canceled(what, undefined));
    },
  };
}

/** Creates the error for an RPC that its caller canceled. */
export function canceled(what: string, cause: unknown): AppError {
  return new AppError('canceled', `${what}: canceled by the caller`, { cause });
}
