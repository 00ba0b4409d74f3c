// SPDX-License-Identifier: MPL-2.0
// The Clock interface and its system implementation. This is the only file that may use timers and dates directly.

/** A handle that cancels a scheduled callback. */
export interface Timer {
  cancel(): void;
}

/** Source of time and timers. It is injected so that tests and the simulator can control time. */
export interface Clock {
  /** Unix milliseconds, wall clock. */
  nowMs(): number;
  /** Unix nanoseconds, as Nomad stores them. The resolution is one microsecond, the limit of a double. */
  nowNs(): number;
  /** RFC 3339 in UTC. */
  nowIso(): string;
  /** Monotonic milliseconds, for measuring durations. */
  monotonicMs(): number;
  /** Calls `callback` once after the delay. With `unref`, the timer does not keep the process alive. */
  after(delayMs: number, callback: () => void, options?: { unref?: boolean }): Timer;
  /** Calls `callback` repeatedly until the timer is canceled. */
  every(intervalMs: number, callback: () => void, options?: { unref?: boolean }): Timer;
  /** Resolves after the delay; rejects with the signal's reason when aborted. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void>;
}

/** Maximum timer delay in milliseconds that setTimeout supports (2^31-1). Longer delays are clamped to it. */
const maxDelayMs = 2_147_483_647;

class SystemClock implements Clock {
  /** The last result of `nowIso`, which the audit log asks for many times per millisecond. */
  #formatted = { ms: Number.NaN, iso: '' };

  nowMs(): number {
    return Date.now();
  }
  nowNs(): number {
    return Math.round((performance.timeOrigin + performance.now()) * 1000) * 1000;
  }
  nowIso(): string {
    const ms = Date.now();
    if (ms !== this.#formatted.ms) this.#formatted = { ms, iso: new Date(ms).toISOString() };
    return this.#formatted.iso;
  }
  monotonicMs(): number {
    return performance.now();
  }
  after(delayMs: number, callback: () => void, options: { unref?: boolean } = {}): Timer {
    const timer = setTimeout(callback, Math.min(Math.max(0, delayMs), maxDelayMs));
    if (options.unref) timer.unref();
    return { cancel: () => clearTimeout(timer) };
  }
  every(intervalMs: number, callback: () => void, options: { unref?: boolean } = {}): Timer {
    const timer = setInterval(callback, Math.min(intervalMs, maxDelayMs));
    if (options.unref) timer.unref();
    return { cancel: () => clearInterval(timer) };
  }
  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleepOn(this, delayMs, signal);
  }
}

/** Waits `delayMs` milliseconds using the given clock's timers. Rejects with the signal's reason when it is aborted. */
export function sleepOn(clock: Pick<Clock, 'after'>, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) {
      reject(signal.reason);
      return;
    }
    const onAbort = (): void => {
      timer.cancel();
      reject(signal?.reason);
    };
    const timer = clock.after(delayMs, () => {
      signal?.removeEventListener('abort', onAbort);
      resolve();
    });
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}

/** The production clock, backed by the system's time and timers. */
export const systemClock: Clock = new SystemClock();
