// SPDX-License-Identifier: MPL-2.0
// A server's copy of the cluster's audit log: a directory with the segments of all servers, its own among them.

import { constants } from 'node:fs';
import { open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type Clock,
  type Logger,
  makeDirectory,
  makeDurableDirectory,
  Notifier,
  SerialQueue,
  syncDirectory,
  Ticker,
} from '#base';
import { describeSegment, extended, type Segment, sealedLength, segmentName } from './segment.ts';

/** Maximum number of bytes that are read at once. It is larger than any one write to a segment. */
export const maxBlockBytes = 1024 * 1024;
/** Number of bytes at each end of a segment that hold its first line and its last signature. */
const edgeBytes = 4_096;
/** Milliseconds after which written lines are flushed to the disk. */
const syncDelayMs = 1_000;

/** The segments in one directory. */
export class EvidenceStore {
  readonly directory: string;
  /** Notified after each append. */
  readonly changed = new Notifier();
  readonly #log: Logger;
  readonly #queue = new SerialQueue();
  readonly #segments = new Map<string, Segment>();
  /** The `version` of each segment's last append. */
  readonly #versions = new Map<string, number>();
  readonly #unsynced = new Set<string>();
  readonly #syncs: Ticker;
  #version = 0;

  constructor(directory: string, { clock, log }: { readonly clock: Clock; readonly log: Logger }) {
    this.directory = directory;
    this.#log = log;
    this.#syncs = new Ticker(clock, syncDelayMs, () => {
      void this.sync();
      return false;
    });
  }

  /** Counts the appends of this process. */
  get version(): number {
    return this.#version;
  }

  get segments(): readonly Segment[] {
    return [...this.#segments.values()];
  }

  find(name: string): Segment | undefined {
    return this.#segments.get(name);
  }

  /** Returns the segments that have grown since a `version`. */
  grownSince(version: number): Segment[] {
    return this.segments.filter(({ start }) => (this.#versions.get(start.name) ?? 0) > version);
  }

  /** Reads the directory again, in which someone may have deleted, cut or restored files. */
  scan(): Promise<void> {
    return this.#queue.run(async () => {
      await makeDurableDirectory(this.directory, 0o700);
      const names = (await readdir(this.directory)).filter((name) => segmentName.test(name));
      const found = await Promise.all(names.map((name) => this.#describe(name)));
      this.#segments.clear();
      for (const segment of found) if (segment) this.#segments.set(segment.start.name, segment);
    });
  }

  /**
   * Appends lines to a segment, or begins it. Returns false if the segment does not end at `offset`.
   * @throws AppError `invalid` unless they are the signed continuation of the segment
   */
  append(name: string, offset: number, text: string): Promise<boolean> {
    return this.#queue.run(async () => {
      const before = this.#segments.get(name);
      if ((before?.size ?? 0) !== offset) return false;
      const after = extended(before, text);
      if (after.start.name !== name) return false;
      // Someone may have deleted it.
      makeDirectory(this.directory, 0o700);
      const flags = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NOFOLLOW;
      await using file = await open(join(this.directory, name), flags, 0o600);
      const { size } = await file.stat();
      if (size < offset) {
        this.#segments.delete(name);
        return false;
      }
      // An earlier write may have failed half way.
      if (size > offset) await file.truncate(offset);
      await file.appendFile(text).catch(async (error: unknown) => {
        // Each attempt to begin a segment takes a new name.
        if (offset === 0) await rm(join(this.directory, name), { force: true });
        throw error;
      });

      this.#segments.set(name, after);
      this.#versions.set(name, ++this.#version);
      this.#unsynced.add(name);
      this.#syncs.wake();
      this.changed.notify();
      return true;
    });
  }

  /** Reads the bytes of a segment's file between two offsets, or fewer at its end. */
  async read(name: string, from: number, to: number): Promise<Buffer> {
    await using file = await open(join(this.directory, name), constants.O_RDONLY | constants.O_NOFOLLOW);
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(to - from), 0, to - from, from);
    return buffer.subarray(0, bytesRead);
  }

  /** Returns a segment's lines from an offset, as far as a signature. It is '' at the end. */
  async readSigned(name: string, offset: number): Promise<string> {
    const to = Math.min(offset + maxBlockBytes, this.#segments.get(name)?.size ?? 0);
    if (offset < 0 || offset >= to) return '';
    const bytes = await this.read(name, offset, to);
    return bytes.toString('utf8', 0, sealedLength(bytes));
  }

  remove(name: string): Promise<void> {
    return this.#queue.run(async () => {
      this.#segments.delete(name);
      this.#versions.delete(name);
      this.#unsynced.delete(name);
      await rm(join(this.directory, name), { force: true });
    });
  }

  /** Flushes what was appended to the disk. Appends go on meanwhile. */
  async sync(): Promise<void> {
    const names = [...this.#unsynced];
    this.#unsynced.clear();
    try {
      for (const name of names) {
        await using file = await open(join(this.directory, name), 'r');
        await file.datasync();
      }
      if (names.length > 0) await syncDirectory(this.directory);
    } catch (error) {
      this.#log.warn('the audit log was not flushed to the disk', { error });
    }
  }

  async close(): Promise<void> {
    this.#syncs.cancel();
    await this.#queue.settled();
    await this.sync();
  }

  /** Returns undefined for a file that is no segment, such as one whose first write failed. Another server's copy replaces it. */
  async #describe(name: string): Promise<Segment | undefined> {
    const { size } = await stat(join(this.directory, name));
    const known = this.#segments.get(name);
    if (known?.size === size) return known;

    const [first = ''] = (await this.read(name, 0, edgeBytes)).toString().split('\n');
    // After a crash, the last signature can be a whole write before the end.
    for (const length of [edgeBytes, 2 * maxBlockBytes]) {
      const from = Math.max(0, size - length);
      const tail = await this.read(name, from, size);
      const end = sealedLength(tail);
      const last = tail.toString('utf8', 0, end).split('\n').at(-2) ?? '';
      const segment = describeSegment(first, last, from + end);
      if (segment?.start.name === name) return segment;
    }
    return undefined;
  }
}
