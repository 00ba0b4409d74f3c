// SPDX-License-Identifier: MPL-2.0
// The sink that writes a server's own segments. Each run begins a new one, so a copy elsewhere never has to be undone
// after a power cut.

import { createPublicKey } from 'node:crypto';
import { type Clock, dayMs, must, type Random } from '#base';
import { emptyChain, HashChain, keyId } from '../chain.ts';
import { loadSigningKey } from '../chain-files.ts';
import type { Sink } from '../sinks/sink.ts';
import {
  type KnownEnd,
  knownEndOf,
  lastSegmentOf,
  type Segment,
  type SegmentStart,
  type SigningKey,
  sealed,
  startText,
  timeOfLine,
} from './segment.ts';
import type { EvidenceStore } from './store.ts';

/** Size in bytes at which a server begins a new segment. */
const maxSegmentBytes = 16 * 1024 * 1024;
/** Age in milliseconds at which a server begins a new segment, so that the old one can expire. */
const maxSegmentAgeMs = 7 * dayMs;
/** Maximum number of characters under one signature, apart from the first line. Their bytes must fit into one block. */
const maxSignedLength = 128 * 1024;

/** Maximum number of other segments whose ends one segment states, so that its first line stays short. */
const maxNotedEnds = 8;

type Notes = Pick<SegmentStart, 'unrecorded' | 'dropped' | 'ends'>;
const noNotes: Notes = { unrecorded: null, dropped: null, ends: null };

/** Who writes, and where its signing key is. */
export interface WriterOptions {
  readonly agent: string;
  readonly serverId: string;
  readonly keyDirectory: string;
}

/** Appends events, which lack the chain's fields, to the server's current segment. */
export class SegmentWriter implements Sink {
  readonly name: string;
  readonly #options: WriterOptions;
  readonly #store: EvidenceStore;
  readonly #random: Random;
  readonly #clock: Clock;
  #key: (SigningKey & { readonly publicPem: string }) | undefined;
  /** The last segment that this server wrote, as it left it. */
  #last: Segment | undefined;
  #isOpen = false;
  /** What the next segment must say at its start. */
  #notes = noNotes;
  /** The lines of the current batch that are already written. */
  #written = 0;

  constructor(options: WriterOptions, deps: { store: EvidenceStore; clock: Clock; random: Random }) {
    this.name = deps.store.directory;
    this.#options = options;
    this.#store = deps.store;
    this.#clock = deps.clock;
    this.#random = deps.random;
  }

  /** Up to when this server has deleted segments, and why. */
  get dropped(): SegmentStart['dropped'] {
    return this.#notes.dropped;
  }

  /** The end of what this server has written. */
  get end(): KnownEnd | undefined {
    return this.#last && knownEndOf(this.#last);
  }

  /** Call it after the store's first scan. */
  async open(): Promise<void> {
    const privateKey = await loadSigningKey(this.#options.keyDirectory);
    const publicKey = createPublicKey(privateKey);
    const publicPem = String(publicKey.export({ type: 'spki', format: 'pem' }));
    this.#key = { privateKey, publicPem, id: keyId(publicKey) };
    this.#last = lastSegmentOf(this.#store.segments, this.#options.serverId);
    this.#notes = { ...noNotes, dropped: this.#last?.start.dropped ?? null };
  }

  /** Ends the current segment, so that the next one states these facts. */
  note(notes: Partial<Notes>): void {
    this.#notes = { ...this.#notes, ...notes };
    this.#isOpen = false;
  }

  /** Ends the current segment, so that the next one states where another ends. It states one for each server. */
  noteEnd(end: KnownEnd): void {
    const others = (this.#notes.ends ?? []).filter(({ server_id }) => server_id !== end.server_id);
    this.note({ ends: [...others, end].slice(-maxNotedEnds) });
  }

  async write(lines: readonly string[]): Promise<void> {
    while (this.#written < lines.length) {
      const run = nextRun(lines, this.#written);
      const at = timeOfLine(run[0] ?? '');
      if (await this.#append(run, at)) this.#written += run.length;
      // Someone has deleted or cut the file.
      else this.#isOpen = false;
    }
    this.#written = 0;
  }

  async #append(texts: readonly string[], at: string): Promise<boolean> {
    const key = must(this.#key, 'signing key');
    const open = this.#isOpen && this.#last && fits(this.#last, Date.parse(at)) ? this.#last : undefined;
    const start = open?.start ?? this.#nextStart(key.publicPem);
    const all = open ? texts : [startText(start, at), ...texts];
    const notes = this.#notes;
    const text = sealed(new HashChain(open?.head ?? emptyChain), all, key);
    if (!(await this.#store.append(start.name, open?.size ?? 0, text))) return false;

    this.#last = this.#store.find(start.name);
    // A note that came during the write needs another segment.
    if (notes !== this.#notes) return true;
    this.#isOpen = true;
    this.#notes = { ...noNotes, dropped: notes.dropped };
    return true;
  }

  #nextStart(publicPem: string): SegmentStart {
    return {
      name: `${Math.floor(this.#clock.nowMs())}-${Buffer.from(this.#random.bytes(4)).toString('hex')}.log`,
      agent: this.#options.agent,
      server_id: this.#options.serverId,
      public_key: publicPem,
      previous: this.end ?? null,
      ...this.#notes,
    };
  }

  sync(): Promise<void> {
    return this.#store.sync();
  }

  async reopen(): Promise<void> {}

  close(): Promise<void> {
    return this.#store.close();
  }
}

/** Whether a line with this time can follow in a segment. If the clock went backward, it can't. */
const fits = ({ size, startMs, endMs }: Segment, atMs: number): boolean =>
  size < maxSegmentBytes && atMs >= endMs && atMs - startMs < maxSegmentAgeMs;

/** Returns the lines from an index that one signature can cover, and that are in order of time. */
function nextRun(lines: readonly string[], from: number): readonly string[] {
  let length = 0;
  let to = from + 1;
  for (; to < lines.length; to++) {
    const line = lines[to] ?? '';
    length += line.length;
    if (length > maxSignedLength || timeOfLine(line) < timeOfLine(lines[to - 1] ?? '')) break;
  }
  return lines.slice(from, to);
}
