// SPDX-License-Identifier: MPL-2.0
// Persists the client's allocations: one file each, replaced as a whole. Writes of one allocation are serialized, and only
// the newest waiting one is kept.
//
// A save does not wait for fsync. It writes `<allocation>.<sequence>.note`, which is enough to survive an agent crash, and
// `<allocation>.json` is written durably in the background. On load, the highest sequence number wins.

import { open, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Job } from '@serai/api';
import {
  AppError,
  isResourceExhaustion,
  type Logger,
  makeDurableDirectory,
  Semaphore,
  writeFileAtomic,
} from '#base';
import { jobBytes } from '#model';
import { type AllocRecord, decodeStoredRecord, encodeRecord, type StoredRecord } from './alloc-record.ts';
import type { SetupsInMemory } from './setups-in-memory.ts';

/**
 * Maximum size in bytes of an allocation record that a client reads from disk, typically about 10 KiB. Larger files are
 * rejected.
 */
const maxRecordBytes = 64 * 1024 * 1024;
/** Job size above which record writes are throttled, so that only a few are serialized in memory at a time. */
const largeJobBytes = 512 * 1024;
const largeWritesAtOnce = 4;
const neverAborted = new AbortController().signal;
const fileName = /^([0-9a-f-]{36})\.json$/;
const noteName = /^([0-9a-f-]{36})\.(\d+)\.note$/;

/** The allocation records that a client found on disk at startup. */
export interface LoadedRecords {
  readonly records: readonly AllocRecord[];
  /** Allocations whose file is unusable, with the reason. */
  readonly corrupt: readonly { readonly allocId: string; readonly error: AppError }[];
}

interface Writer {
  /** The record that is waiting to be written, if any. */
  next: AllocRecord | undefined;
  running: Promise<void>;
  removed: boolean;
}

/** Notes that are not yet in the durable file, oldest first. */
interface Settling {
  notes: readonly string[];
  text: string;
  running: Promise<void> | undefined;
}

/** Stores one record per allocation in the client's state directory. */
export class AllocStore {
  readonly #dir: string;
  readonly #log: Logger;
  readonly #setups: SetupsInMemory | undefined;
  readonly #writers = new Map<string, Writer>();
  readonly #settling = new Map<string, Settling>();
  readonly #largeWrites = new Semaphore(largeWritesAtOnce);
  /** The highest sequence number loaded or written. */
  #sequence = 0;

  constructor(
    options: { readonly stateDir: string },
    dependencies: { readonly log: Logger; readonly setups?: SetupsInMemory | undefined },
  ) {
    this.#setups = dependencies.setups;
    this.#dir = join(options.stateDir, 'allocs');
    this.#log = dependencies.log;
  }

  /** Loads all records. An unusable file is renamed to `*.corrupt` and does not affect the others. */
  async load(): Promise<LoadedRecords> {
    await makeDurableDirectory(this.#dir, 0o700);
    await this.#replayNotes();
    const records: AllocRecord[] = [];
    const jobs = new Map<string, Job>();
    const corrupt: { allocId: string; error: AppError }[] = [];
    for (const name of (await readdir(this.#dir)).sort()) {
      const path = join(this.#dir, name);
      if (name.endsWith('.tmp')) await rm(path, { force: true });
      const allocId = fileName.exec(name)?.[1];
      if (allocId === undefined) continue;
      try {
        const { record, sequence = 0 } = decodeStoredRecord(await readBounded(path));
        this.#sequence = Math.max(this.#sequence, sequence);
        if (record.alloc.ID !== allocId)
          throw new AppError('invalid', `it holds allocation "${record.alloc.ID}"`);
        records.push(withSharedJob((await this.#setups?.restore(record)) ?? record, jobs));
      } catch (cause) {
        // The file is intact, and its tasks may still be running.
        if (isResourceExhaustion(cause)) throw cannotRead(path, cause);
        const aside = `${path}.corrupt`;
        await rename(path, aside);
        const error = new AppError(
          'invalid',
          `state of allocation ${allocId} can't be used: ${AppError.from(cause).message}; the file is now ${aside}`,
          { cause },
        );
        this.#log.error('allocation state is corrupt', { alloc_id: allocId, error });
        corrupt.push({ allocId, error });
      }
    }
    return { records, corrupt };
  }

  /** Resolves once this record, or a newer one of the same allocation, would survive an agent crash. */
  async save(record: AllocRecord): Promise<void> {
    const id = record.alloc.ID;
    const known = this.#writers.get(id);
    if (known?.removed) return;
    if (known) {
      known.next = record;
      await known.running;
      return;
    }
    const writer: Writer = { next: record, running: Promise.resolve(), removed: false };
    this.#writers.set(id, writer);
    writer.running = this.#write(id, writer);
    await writer.running;
  }

  async #write(id: string, writer: Writer): Promise<void> {
    try {
      for (let record = writer.next; record && !writer.removed; record = writer.next) {
        const { Job: job } = record.alloc;
        const isLarge = job && jobBytes(job) > largeJobBytes;
        const release = isLarge ? await this.#largeWrites.acquire(neverAborted) : undefined;
        try {
          await this.#writeNote(id, writer);
        } finally {
          // The text stays in memory until it is durable.
          if (release) void Promise.resolve(this.#settling.get(id)?.running).then(release);
        }
      }
    } finally {
      if (!writer.removed) this.#writers.delete(id);
    }
  }

  async #writeNote(id: string, writer: Writer): Promise<void> {
    const record = writer.next;
    if (!record || writer.removed) return;
    writer.next = undefined;
    const sequence = ++this.#sequence;
    const text = encodeRecord(this.#setups ? await this.#setups.withhold(record) : record, sequence);
    const note = join(this.#dir, `${id}.${sequence}.note`);
    await writeFile(note, text, { mode: 0o600 });
    this.#settle(id, note, text);
  }

  /** Resolves once all saved records, and those being saved, would also survive a power failure. */
  async settled(): Promise<void> {
    await Promise.allSettled([...this.#writers.values()].map(({ running }) => running));
    await Promise.all([...this.#settling.values()].map(({ running }) => running));
  }

  #settle(id: string, note: string, text: string): void {
    const settling: Settling = this.#settling.get(id) ?? { notes: [], text, running: undefined };
    settling.notes = [...settling.notes, note];
    settling.text = text;
    this.#settling.set(id, settling);
    settling.running ??= this.#toDisk(id, settling);
  }

  async #toDisk(id: string, settling: Settling): Promise<void> {
    try {
      while (settling.notes.length > 0) {
        const { notes, text } = settling;
        await writeFileAtomic(join(this.#dir, `${id}.json`), text);
        await Promise.all(notes.map((note) => rm(note, { force: true })));
        settling.notes = settling.notes.slice(notes.length);
      }
      this.#settling.delete(id);
    } catch (error) {
      // The notes are kept, and the next save retries.
      this.#log.error('allocation state could not be written to disk', { alloc_id: id, error });
      settling.running = undefined;
    }
  }

  /** Applies the notes that a killed agent left, unless they are incomplete or older than the file. */
  async #replayNotes(): Promise<void> {
    const found = (await readdir(this.#dir)).flatMap((name) => {
      const [, allocId = '', number] = noteName.exec(name) ?? [];
      return number === undefined ? [] : [{ allocId, number: Number(number), path: join(this.#dir, name) }];
    });
    for (const { allocId, path } of found.sort((a, b) => a.number - b.number)) {
      const file = join(this.#dir, `${allocId}.json`);
      const [noted, written] = await Promise.all([readIntact(path), readIntact(file)]);
      // A note without a sequence number is always newer: its agent removed notes as soon as the file had their content.
      const isNewer = noted && (noted.sequence === undefined || noted.sequence > (written?.sequence ?? 0));
      if (isNewer) await writeFileAtomic(file, noted.text);
      await rm(path, { force: true });
    }
  }

  /** Deletes an allocation's record and drops its pending saves. */
  async remove(allocId: string): Promise<void> {
    const known = this.#writers.get(allocId);
    const writer: Writer = known ?? { next: undefined, running: Promise.resolve(), removed: true };
    writer.removed = true;
    this.#writers.set(allocId, writer);
    try {
      await writer.running.catch(() => {});
      const settling = this.#settling.get(allocId);
      await settling?.running;
      for (const note of settling?.notes ?? []) await rm(note, { force: true });
      this.#settling.delete(allocId);
      await rm(join(this.#dir, `${allocId}.json`), { force: true });
      await this.#setups?.drop(allocId);
    } finally {
      this.#writers.delete(allocId);
    }
  }
}

/** Replaces a record's job with an equal one that is already loaded, so that its allocations share one copy. */
function withSharedJob(record: AllocRecord, jobs: Map<string, Job>): AllocRecord {
  const { Job: job } = record.alloc;
  if (!job) return record;
  const key = JSON.stringify([job.Namespace, job.ID, job.ModifyIndex]);
  const known = jobs.get(key);
  if (known && isDeepStrictEqual(known, job)) return { ...record, alloc: { ...record.alloc, Job: known } };
  jobs.set(key, job);
  return record;
}

function cannotRead(path: string, cause: unknown): AppError {
  const reason = AppError.from(cause).message;
  return new AppError(
    'unavailable',
    `can't read ${path}: ${reason}; restart the agent when the system has free resources`,
    {
      cause,
    },
  );
}

/** Returns undefined for a file that is missing or damaged. */
async function readIntact(path: string): Promise<(StoredRecord & { readonly text: string }) | undefined> {
  try {
    const text = await readBounded(path);
    return { ...decodeStoredRecord(text), text };
  } catch (error) {
    if (isResourceExhaustion(error)) throw cannotRead(path, error);
    return undefined;
  }
}

async function readBounded(path: string): Promise<string> {
  await using file = await open(path, 'r');
  const { size } = await file.stat();
  if (size > maxRecordBytes) throw new AppError('limit', `it has ${size} bytes, more than ${maxRecordBytes}`);
  return await file.readFile('utf8');
}
