// SPDX-License-Identifier: MPL-2.0
// Encodes events as JSON frames, once for all subscribers with the same filter.

import { boundedCache, unpooledBuffer } from '#base';
import type { Event } from './event.ts';
import { eventJson } from './events-of.ts';
import type { EventDelivery } from './subscription.ts';

/** Maximum size of the cache of encoded event frames, in bytes. The least recently used are evicted first. */
export const maxEncodedBytes = 8 * 1024 * 1024;
/**
 * Maximum number of events per JSON frame of the event stream. A large commit is sent as several frames with the same
 * index.
 */
export const maxFrameEvents = 32;
/** Length at which an event frame is sent without adding more events, in characters. */
export const maxFrameLength = 1024 * 1024;

/** Estimated memory overhead of a cached frame, in bytes. */
const frameOverheadBytes = 256;

/** The `{}` frame that keeps an idle event stream alive. */
export const heartbeatFrame: Uint8Array = Buffer.from('{}');

/**
 * Encodes batches of events as JSON frames of the event stream, and caches them for subscribers with the same filter.
 */
export class EncodedFrames {
  readonly #known = boundedCache(maxEncodedBytes, sizeOf);

  /** Yields frames one at a time, so that a large commit doesn't block the event loop. */
  *of(delivery: EventDelivery, signature: string): Generator<Uint8Array> {
    // Variables are authorized by path, so subscribers with equal signatures may see different ones.
    if (delivery.events.some(({ topic }) => topic === 'Variable')) {
      yield* encoded(delivery);
      return;
    }
    const key = `${delivery.index}/${signature}`;
    const known = this.#known.get(key);
    if (known) {
      yield* known;
      return;
    }
    const frames: Uint8Array[] = [];
    for (const frame of encoded(delivery)) {
      frames.push(frame);
      yield frame;
    }
    if (frames.length > 0) this.#known.set(key, frames);
  }

  clear(): void {
    this.#known.clear();
  }
}

function* encoded({ index, events }: EventDelivery): Generator<Uint8Array> {
  let part: string[] = [];
  let length = 0;
  for (const [at, event] of events.entries()) {
    const text = JSON.stringify(eventJson(event, index));
    part.push(text);
    length += text.length;
    if (part.length < maxFrameEvents && length < maxFrameLength && !endsFrame(event, events[at + 1]))
      continue;
    yield frameOf(index, part);
    part = [];
    length = 0;
  }
  if (part.length > 0) yield frameOf(index, part);
}

/** Nomad sends an evaluation's result and each of its follow-up evaluations in separate frames. Here they share a commit. */
function endsFrame(event: Event, next: Event | undefined): boolean {
  return (
    event.topic === 'Evaluation' &&
    next?.topic === 'Evaluation' &&
    event.filterKeys?.[0] === next.filterKeys?.[0]
  );
}

function frameOf(index: number, events: readonly string[]): Uint8Array {
  return unpooledBuffer(`{"Index":${index},"Events":[${events.join(',')}]}`);
}

function sizeOf(frames: readonly Uint8Array[]): number {
  return frames.reduce((sum, frame) => sum + frame.length + frameOverheadBytes, 0);
}
