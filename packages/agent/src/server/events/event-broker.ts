// SPDX-License-Identifier: MPL-2.0
// Publishes commits to event subscribers. Each reads at its own pace, and one that falls too far behind is disconnected so
// that it can't pin the server's memory.

import { AppError, type Metrics } from '#base';
import type { CommittedOperation, StateReader } from '#state';
import { EventBuffer } from './event-buffer.ts';
import type { EventFilter } from './event-filter.ts';
import { EncodedFrames } from './event-frames.ts';
import { eventsOf } from './events-of.ts';
import { Subscription } from './subscription.ts';

/** Maximum number of event subscriptions per server. Further ones get a 429. */
export const maxSubscriptions = 2048;
/** Maximum number of commits that an event subscriber may lag before it is disconnected. */
export const maxBehindBatches = 8192;
/** Maximum number of events that a subscriber may lag before it is disconnected. */
export const maxBehindEvents = 100_000;

/** Settings of the event stream broker. */
interface EventBrokerOptions {
  /** Number of commits buffered for subscribers that request an earlier index. */
  readonly bufferSize: number;
}

/** Converts commits to events and delivers them to the subscribers of the event stream. */
export class EventBroker {
  /** Encoded frames, shared by subscribers with the same filter. */
  readonly frames = new EncodedFrames();
  readonly #buffer: EventBuffer;
  readonly #metrics: Metrics;
  readonly #subscriptions = new Set<Subscription>();
  #closed: AppError | undefined;

  constructor(options: EventBrokerOptions, dependencies: { readonly metrics: Metrics }) {
    this.#buffer = new EventBuffer(options.bufferSize);
    this.#metrics = dependencies.metrics;
  }

  get subscribers(): number {
    return this.#subscriptions.size;
  }

  /** Publishes a commit's events. Called synchronously, once per commit and in order. */
  publish(index: number, operations: readonly CommittedOperation[], state: StateReader): void {
    const events = eventsOf(operations, state);
    if (events.length === 0) return;
    this.#buffer.append(index, events);
    const { end } = this.#buffer;
    for (const subscription of this.#subscriptions) {
      const { cursor } = subscription;
      if (end.batches - cursor.batches > maxBehindBatches || end.events - cursor.events > maxBehindEvents) {
        subscription.end(tooSlow());
      } else subscription.wake();
    }
  }

  /** Subscribes starting at `index`; see `EventBuffer.cursorAt`. */
  subscribe(filter: EventFilter, index: number): Subscription {
    if (this.#closed) throw this.#closed;
    if (this.#subscriptions.size >= maxSubscriptions) {
      throw new AppError('limit', `too many subscriptions to events: ${maxSubscriptions} are open`);
    }
    const { oldestIndex } = this.#buffer;
    if (index > 0 && oldestIndex !== undefined) {
      this.#metrics.gauge(
        'nomad.nomad.event_broker.subscription.request_offset',
        Math.max(0, oldestIndex - index),
      );
    }
    const subscription = new Subscription(filter, this.#buffer.cursorAt(index), () => {
      this.#subscriptions.delete(subscription);
      if (this.#subscriptions.size === 0) this.frames.clear();
    });
    this.#subscriptions.add(subscription);
    return subscription;
  }

  /** Drops buffered events and ends all subscriptions, after a snapshot restore. */
  reset(): void {
    this.#buffer.clear();
    this.frames.clear();
    this.#endAll(
      new AppError('unavailable', 'the state was restored from a snapshot: read it again, then resubscribe'),
    );
  }

  /** Ends every subscription and rejects new ones. */
  close(): void {
    this.#closed = new AppError('unavailable', 'subscription closed: the server is stopping');
    this.#buffer.clear();
    this.#endAll(this.#closed);
  }

  #endAll(error: AppError): void {
    for (const subscription of [...this.#subscriptions]) subscription.end(error);
  }
}

function tooSlow(): AppError {
  return new AppError(
    'limit',
    'subscription closed: its reader is too slow for the events of this region; subscribe again from the last index',
  );
}
