// SPDX-License-Identifier: MPL-2.0
// Enforces a group's `max_run_duration`.

import { type Allocation, formatDuration } from '@serai/api';
import type { Clock, Timer } from '#base';
import { findTaskGroup, isDeployedType } from '#model';
import { type TaskEventDraft, taskEvents } from '../task/task-events.ts';

/** The timer that ends a batch allocation at its group's `max_run_duration`. */
export class RunLimit {
  /** When this client received the allocation, in Unix milliseconds. It is persisted, so restarts do not extend the limit. */
  readonly beganMs: number;
  readonly #clock: Clock;
  readonly #onExceeded: (event: TaskEventDraft) => void;
  #timer: Timer | undefined;

  constructor(clock: Clock, beganMs: number | undefined, onExceeded: (event: TaskEventDraft) => void) {
    this.beganMs = beganMs ?? clock.nowMs();
    this.#clock = clock;
    this.#onExceeded = onExceeded;
  }

  /** Sets the timer for this version of the allocation. */
  follow(alloc: Allocation): void {
    this.cancel();
    const limitNs = findTaskGroup(alloc.Job, alloc.TaskGroup)?.MaxRunDuration ?? 0;
    // Earlier releases stored the limit for any type of job.
    if (limitNs <= 0 || isDeployedType(alloc.Job?.Type ?? '')) return;
    const leftMs = this.beganMs + limitNs / 1e6 - this.#clock.nowMs();
    // A timer's delay is capped, so it may fire early.
    if (leftMs > 0) this.#timer = this.#clock.after(Math.ceil(leftMs), () => this.follow(alloc));
    else this.#onExceeded(taskEvents.runLimitExceeded(formatDuration(limitNs)));
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
