// SPDX-License-Identifier: MPL-2.0
// One subscriber of the event stream.

import type { AppError } from '#base';
import type { Event } from './event.ts';
import type { EventBatch, EventCursor } from './event-buffer.ts';
import type { EventFilter } from './event-filter.ts';

/** The events of one commit that match a subscriber's filter. Never empty. */
export interface EventDelivery {
  readonly index: number;
  readonly events: readonly Event[];
}

/** One subscriber's filter and read position in the event stream. */
export class Subscription {
  readonly filter: EventFilter;
  readonly #onEnd: () => void;
  #cursor: EventCursor;
  #error: AppError | undefined;
  #wake: (() => void) | undefined;

  constructor(filter: EventFilter, place: EventCursor, onEnd: () => void) {
    this.filter = filter;
    this.#cursor = place;
    this.#onEnd = onEnd;
  }

  /** The subscriber's read position. */
  get cursor(): EventCursor {
    return this.#cursor;
  }

  /** Returns the next matching events, if any. Throws once the subscription has ended. */
  take(): EventDelivery | undefined {
    if (this.#error) throw this.#error;
    for (let batch = this.#cursor.next; batch; batch = this.#cursor.next) {
      this.#cursor = batch;
      const events = this.#wanted(batch);
      if (events.length > 0) return { index: batch.index, events };
    }
    return undefined;
  }

  /** Calls back once on the next commit or when the subscription closes, or immediately if either has happened. */
  onReady(wake: () => void): void {
    if (this.#error || this.#cursor.next) wake();
    else this.#wake = wake;
  }

  wake(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }

  /** Ends the subscription and releases its batches. The next `take` throws the error. */
  end(error: AppError): void {
    if (this.#error) return;
    this.#error = error;
    this.#cursor = { ...this.#cursor, next: undefined };
    this.#onEnd();
    this.wake();
  }

  #wanted(batch: EventBatch): readonly Event[] {
    return batch.content.filter((event) => this.filter.matches(event));
  }
}
