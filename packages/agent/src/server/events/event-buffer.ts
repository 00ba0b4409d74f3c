// SPDX-License-Identifier: MPL-2.0
// Recent commits and their events, as a linked list. Subscribers hold cursors into it, and unreachable batches are freed.

import type { Event } from './event.ts';

/** Maximum number of events buffered for new subscribers. It bounds the old rows kept in memory. */
export const maxBufferedEvents = 20_000;

/** A subscriber's read position in the linked list of recent events that a server buffers for the event stream. */
export interface EventCursor {
  next: EventBatch | undefined;
  /** batches and events published up to here */
  readonly batches: number;
  readonly events: number;
}

/** The events that one commit to the cluster state produced, as a server buffers them for the event stream. */
export interface EventBatch extends EventCursor {
  readonly index: number;
  readonly content: readonly Event[];
}

/** Buffers the events of recent commits for subscribers that start at an earlier index. */
export class EventBuffer {
  readonly #size: number;
  #oldest: EventBatch | undefined;
  #newest: EventBatch | undefined;
  #end: EventCursor = { next: undefined, batches: 0, events: 0 };

  /** `size` is the number of commits kept for new subscribers. With 0, they receive only later commits. */
  constructor(size: number) {
    this.#size = size;
  }

  /** Where the next batch will be appended. */
  get end(): EventCursor {
    return this.#end;
  }

  append(index: number, content: readonly Event[]): void {
    const { batches, events } = this.#end;
    const batch: EventBatch = {
      index,
      content,
      next: undefined,
      batches: batches + 1,
      events: events + content.length,
    };
    this.#end.next = batch;
    this.#end = batch;
    this.#newest = batch;
    this.#oldest ??= batch;
    this.#trim();
  }

  /**
   * Returns a cursor before the first batch at or after this index, or before the newest batch if there is none. Index 0
   * starts at the oldest.
   */
  cursorAt(index: number): EventCursor {
    let found = this.#oldest;
    while (found && found.index < index) found = found.next;
    found ??= this.#oldest && this.#newest;
    if (!found) return this.#end;
    return { next: found, batches: found.batches - 1, events: found.events - found.content.length };
  }

  /** Index of the oldest batch that is kept. */
  get oldestIndex(): number | undefined {
    return this.#oldest?.index;
  }

  /** Drops all batches. Existing cursors receive nothing further. */
  clear(): void {
    const { batches, events } = this.#end;
    this.#oldest = undefined;
    this.#newest = undefined;
    this.#end = { next: undefined, batches, events };
  }

  #trim(): void {
    const { batches, events } = this.#end;
    for (let oldest = this.#oldest; oldest; oldest = this.#oldest) {
      const kept = batches - oldest.batches + 1;
      const keptEvents = events - oldest.events + oldest.content.length;
      if (kept <= this.#size && (kept === 1 || keptEvents <= maxBufferedEvents)) return;
      this.#oldest = oldest.next;
      if (this.#oldest === undefined) this.#newest = undefined;
    }
  }
}
