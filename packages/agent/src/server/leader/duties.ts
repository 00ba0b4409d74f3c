// SPDX-License-Identifier: MPL-2.0
// Runs the leader's recurring duties only while they have work, so that an idle leader rarely wakes up.

import type { Clock, TaskSet, Timer } from '#base';

/** Interval in milliseconds at which every duty runs even if nothing has woken it. */
const safetyTickMs = 60_000;

/** Recurring work of the leader. */
export interface Duty {
  readonly name: string;
  /** The duty runs only at multiples of this interval, in milliseconds, however often it is woken. */
  readonly intervalMs: number;
  /**
   * Returns how many milliseconds the duty may rest unless it is woken: 0 to run again after its interval, or Infinity.
   * A failed run is repeated after the interval. Runs never overlap.
   */
  run(signal: AbortSignal): number | Promise<number>;
}

interface Entry {
  readonly duty: Duty;
  dueMs: number;
  isRunning: boolean;
}

/** Schedules duties on one timer. All times count from its creation, so that the duties' wake-ups coincide. */
export class Duties implements Timer {
  readonly #entries: readonly Entry[];
  readonly #clock: Clock;
  readonly #tasks: TaskSet;
  readonly #startMs: number;
  #armed: { readonly timer: Timer; readonly dueMs: number } | undefined;
  /** When the timer was last due. It can fire slightly earlier. */
  #firedMs = 0;
  #isCanceled = false;

  /** Each duty first runs after its interval. */
  constructor(duties: readonly Duty[], { clock, tasks }: { readonly clock: Clock; readonly tasks: TaskSet }) {
    this.#entries = duties.map((duty) => ({ duty, dueMs: duty.intervalMs, isRunning: false }));
    this.#clock = clock;
    this.#tasks = tasks;
    this.#startMs = clock.monotonicMs();
    this.#arm();
  }

  /** Makes every duty run within its interval. Call it after each event that may have given one of them work. */
  wake(): void {
    const nowMs = this.#nowMs();
    for (const entry of this.#entries)
      entry.dueMs = Math.min(entry.dueMs, nextMultiple(nowMs, entry.duty.intervalMs));
    this.#arm();
  }

  cancel(): void {
    this.#isCanceled = true;
    this.#armed?.timer.cancel();
  }

  #nowMs(): number {
    return Math.max(this.#firedMs, this.#clock.monotonicMs() - this.#startMs);
  }

  #arm(): void {
    let dueMs = Number.POSITIVE_INFINITY;
    for (const entry of this.#entries) if (!entry.isRunning) dueMs = Math.min(dueMs, entry.dueMs);
    if (this.#isCanceled || dueMs >= (this.#armed?.dueMs ?? Number.POSITIVE_INFINITY)) return;
    this.#armed?.timer.cancel();
    const timer = this.#clock.after(dueMs - this.#nowMs(), () => this.#fire(dueMs), { unref: true });
    this.#armed = { timer, dueMs };
  }

  #fire(dueMs: number): void {
    this.#armed = undefined;
    this.#firedMs = Math.max(this.#firedMs, dueMs);
    const nowMs = this.#nowMs();
    for (const entry of this.#entries)
      if (!entry.isRunning && entry.dueMs <= nowMs)
        this.#tasks.run(entry.duty.name, (signal) => this.#run(entry, signal));
    this.#arm();
  }

  async #run(entry: Entry, signal: AbortSignal): Promise<void> {
    const { duty } = entry;
    entry.isRunning = true;
    entry.dueMs = nextMultiple(this.#nowMs(), safetyTickMs);
    let restMs = 0;
    try {
      restMs = await duty.run(signal);
    } finally {
      const nowMs = this.#nowMs();
      // Round down, so that the rest is never longer than the duty allows.
      const restedMs = Math.floor((nowMs + restMs) / duty.intervalMs) * duty.intervalMs;
      entry.dueMs = Math.max(nextMultiple(nowMs, duty.intervalMs), Math.min(entry.dueMs, restedMs));
      entry.isRunning = false;
      this.#arm();
    }
  }
}

const nextMultiple = (afterMs: number, intervalMs: number): number =>
  (Math.floor(afterMs / intervalMs) + 1) * intervalMs;
