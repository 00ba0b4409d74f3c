// SPDX-License-Identifier: MPL-2.0
// Cache of encoded JSON bodies. Objects from the state are immutable, so all blocking queries that wake at one index
// share one buffer.

import { type Clock, type SlicedWork, type Timer, unpooledBuffer } from '#base';
import { cacheIdleMs, encodedCacheBytes, maxCachedResponseBytes } from '../limits.ts';
import { type Body, encodeInSlices, type JsonStyle } from './json-text.ts';

interface Entry {
  readonly forms: Partial<Record<JsonStyle, Buffer>>;
  bytes: number;
  /** Whether it was read since the last sweep for unread entries. */
  isRead: boolean;
}

/** An LRU cache of the encoded JSON bodies of HTTP responses whose values are immutable. */
export class EncodedBodies {
  readonly #entries = new WeakMap<object, Entry>();
  /** Least recently used first. Dropping an entry here lets its buffers go. */
  readonly #kept = new Set<Entry>();
  readonly #clock: Clock;
  readonly #limitBytes: number;
  #bytes = 0;
  #newest: Entry | undefined;
  #nextLook: Timer | undefined;

  constructor(clock: Clock, limitBytes = encodedCacheBytes) {
    this.#clock = clock;
    this.#limitBytes = limitBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Encodes a value. `shared` means that it is immutable and may appear in several responses. It is then cached from its
   * second use on, so that objects built for one response are never cached.
   */
  *encode(value: unknown, form: JsonStyle, shared: boolean): SlicedWork<Body> {
    if (!shared || typeof value !== 'object' || value === null) return yield* encodeInSlices(value, form);
    const found = this.kept(value, form);
    if (found) return found;
    const known = this.#entries.get(value);
    const body = yield* encodeInSlices(value, form);
    // Another reader may have been quicker.
    const meanwhile = known?.forms[form];
    if (meanwhile) return meanwhile;
    if (known && Buffer.byteLength(body) <= maxCachedResponseBytes)
      return this.#keep(known, form, unpooledBuffer(body));
    if (!known) this.#entries.set(value, { forms: {}, bytes: 0, isRead: false });
    return body;
  }

  /** Returns the cached encoding of this exact object, if any. */
  kept(value: unknown, form: JsonStyle): Buffer | undefined {
    const known = this.#entries.get(value as object);
    const found = known?.forms[form];
    if (known && found) this.#touch(known);
    return found;
  }

  #keep(entry: Entry, form: JsonStyle, body: Buffer): Buffer {
    entry.forms[form] = body;
    entry.bytes += body.length;
    this.#bytes += body.length;
    this.#touch(entry);
    for (const oldest of this.#kept) {
      if (this.#bytes <= this.#limitBytes) break;
      this.#drop(oldest);
    }
    return body;
  }

  #touch(entry: Entry): void {
    entry.isRead = true;
    if (entry !== this.#newest) this.#kept.delete(entry);
    this.#newest = entry;
    this.#kept.add(entry);
    this.#nextLook ??= this.#clock.after(cacheIdleMs, () => this.#dropUnread(), { unref: true });
  }

  /** Evicts unread entries. Objects replaced in the state are never requested again. */
  #dropUnread(): void {
    this.#nextLook = undefined;
    for (const entry of this.#kept) {
      if (!entry.isRead) this.#drop(entry);
      entry.isRead = false;
    }
    if (this.#kept.size > 0)
      this.#nextLook = this.#clock.after(cacheIdleMs, () => this.#dropUnread(), { unref: true });
  }

  #drop(entry: Entry): void {
    this.#kept.delete(entry);
    this.#bytes -= entry.bytes;
    entry.bytes = 0;
    delete entry.forms.plain;
    delete entry.forms.pretty;
  }
}
