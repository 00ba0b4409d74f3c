// SPDX-License-Identifier: MPL-2.0
// Events that a user sends to all members. Nomad's servers use none, but pass on what others send.

import { createHash } from 'node:crypto';
import { BroadcastQueue } from '../swim/broadcast-queue.ts';
import { DuplicateFilter } from './duplicate-filter.ts';
import { LamportClock } from './lamport-clock.ts';
import { decodeSerf, type SerfState } from './serf-messages.ts';

/** A custom Serf event, which is broadcast to all members. */
export interface UserEvent {
  readonly time: number;
  readonly name: string;
  readonly payload: Uint8Array;
  /** several of the same name may be taken for one */
  readonly coalesce: boolean;
}

type Group = NonNullable<NonNullable<SerfState['Events']>[number]>;

/** Sends, deduplicates and rebroadcasts Serf user events. */
export class UserEvents {
  readonly clock = new LamportClock();
  readonly queue: BroadcastQueue;
  readonly #seen = new DuplicateFilter(this.clock);
  readonly #onEvent: (event: UserEvent) => void;

  constructor(maxQueued: number, onEvent: (event: UserEvent) => void) {
    this.queue = new BroadcastQueue(maxQueued);
    this.#onEvent = onEvent;
  }

  receive(message: Buffer): void {
    const { LTime: time, Name: name, Payload: payload, CC: coalesce } = decodeSerf('userEvent', message);
    if (this.#deliver({ time, name, payload: payload ?? new Uint8Array(), coalesce }))
      this.queue.add(message);
  }

  merge({ LTime: time, Events: events }: Group): void {
    for (const { Name: name, Payload: payload } of events ?? []) {
      this.#deliver({ time, name, payload: payload ?? new Uint8Array(), coalesce: false });
    }
  }

  /** Merges a peer's event clock. On the first merge, all earlier events are ignored. */
  mergeClock(time: number, isFirst: boolean): void {
    if (time > 0) this.clock.witness(time - 1);
    if (isFirst) this.#seen.ignoreBefore(time);
  }

  #deliver(event: UserEvent): boolean {
    const key = createHash('sha256').update(event.name).update('\0').update(event.payload).digest('base64');
    if (!this.#seen.isNew(event.time, key)) return false;
    this.#onEvent(event);
    return true;
  }
}
