// SPDX-License-Identifier: MPL-2.0
// The times at which a task wrote its output. Each log file has a file of records in the task's state directory. A
// record is two little-endian 64-bit numbers: Unix microseconds, and the offset from which that time applies. It is
// written before its output, so a reader that has the output also finds its time. `native/logs.h` writes the same format.

import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';

const recordBytes = 16;
/** Number of records that are read at a time. */
const pageRecords = 1_024;

/** States that a log file's bytes from `offset` on were written at a time, in Unix microseconds. */
export interface LogTime {
  readonly offset: number;
  readonly timeUs: number;
}

/** Returns the path of the time records of one log file, given its task's state directory. */
export const logTimesPath = (stateDir: string, type: string, index: number): string =>
  join(stateDir, `times.${type}.${index}`);

/** Returns the time that applies at an offset, among times in the order of their offsets. */
export function logTimeAt(times: readonly LogTime[], offset: number): number | undefined {
  let low = 0;
  let high = times.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((times[middle]?.offset ?? 0) <= offset) low = middle + 1;
    else high = middle;
  }
  return times[low - 1]?.timeUs;
}

/** Returns time records as they are stored. */
export function encodeLogTimes(times: readonly LogTime[]): Buffer {
  const bytes = Buffer.allocUnsafe(times.length * recordBytes);
  for (const [at, { timeUs, offset }] of times.entries()) {
    bytes.writeBigUInt64LE(BigInt(timeUs), at * recordBytes);
    bytes.writeBigUInt64LE(BigInt(offset), at * recordBytes + 8);
  }
  return bytes;
}

async function readRecords(file: FileHandle, first: number, count: number): Promise<LogTime[]> {
  const { buffer, bytesRead } = await file.read({
    buffer: Buffer.allocUnsafe(count * recordBytes),
    position: first * recordBytes,
  });
  const numberAt = (at: number): number => buffer.readUInt32LE(at) + buffer.readUInt32LE(at + 4) * 2 ** 32;
  const records: LogTime[] = [];
  for (let at = 0; at + recordBytes <= bytesRead; at += recordBytes)
    records.push({ timeUs: numberAt(at), offset: numberAt(at + 8) });
  // A power cut can leave zeros at the end of a file.
  return records.filter(({ timeUs }) => timeUs > 0);
}

/** Reads the time records of one log file, which may still grow. A file that doesn't exist has none. */
export class LogTimeReader {
  readonly #path: string;
  /** The first record of each page that a search has looked at. */
  readonly #pageStarts = new Map<number, LogTime>();
  #count = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** Returns the records that apply to the bytes between two offsets. If those precede all records, returns the first. */
  async between(from: number, to: number): Promise<LogTime[]> {
    await using file = await this.#open();
    if (!file) return [];
    const found: LogTime[] = [];
    let page = await this.#lastPageWhere(file, ({ offset }) => offset <= from);
    for (; page * pageRecords < this.#count; page++)
      for (const record of await readRecords(file, page * pageRecords, pageRecords)) {
        if (record.offset >= to) return found.length > 0 ? found : [record];
        if (record.offset <= from) found.length = 0;
        found.push(record);
      }
    return found;
  }

  /** Returns the position of the first record that fails a test which earlier records pass, with the record if there is one. */
  async firstFailing(
    test: (record: LogTime) => boolean,
  ): Promise<{ readonly index: number; readonly record: LogTime | undefined }> {
    await using file = await this.#open();
    if (!file) return { index: 0, record: undefined };
    const first = (await this.#lastPageWhere(file, test)) * pageRecords;
    const records = await readRecords(file, first, pageRecords + 1);
    const at = records.findIndex((record) => !test(record));
    return { index: first + (at < 0 ? records.length : at), record: records[at] };
  }

  /** Returns the part of the records' file that applies to the log from an offset on. */
  async storedRangeFrom(from: number): Promise<{ readonly start: number; readonly bytes: number }> {
    const { index } = await this.firstFailing(({ offset }) => offset <= from);
    const start = Math.max(0, index - 1) * recordBytes;
    return { start, bytes: this.#count * recordBytes - start };
  }

  async #open(): Promise<FileHandle | undefined> {
    const file = await open(this.#path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined;
      throw error;
    });
    const count = Math.floor(((await file?.stat())?.size ?? 0) / recordBytes);
    // The log file was truncated, and its records with it.
    if (count < this.#count) this.#pageStarts.clear();
    this.#count = count;
    return file;
  }

  /** Returns the last page whose first record passes a test, or else the first page. */
  async #lastPageWhere(file: FileHandle, test: (record: LogTime) => boolean): Promise<number> {
    const pages = Math.ceil(this.#count / pageRecords);
    let page = 0;
    // Steps are powers of two, so that the same pages are looked at while the file grows.
    for (let step = 2 ** Math.floor(Math.log2(pages)); step >= 1; step /= 2) {
      if (page + step >= pages) continue;
      const start =
        this.#pageStarts.get(page + step) ?? (await readRecords(file, (page + step) * pageRecords, 1))[0];
      if (start) this.#pageStarts.set(page + step, start);
      if (start && test(start)) page += step;
    }
    return page;
  }
}

/** Writes the time records of one log file. */
export class LogTimeWriter {
  readonly #path: string;
  readonly #file: FileHandle;
  readonly #maxLogBytes: number;
  #bytes = 0;
  #lastUs = 0;

  private constructor(path: string, file: FileHandle, maxLogBytes: number) {
    this.#path = path;
    this.#file = file;
    this.#maxLogBytes = maxLogBytes;
  }

  /** Opens the records of a log file that has `sizeBytes` and is rotated at `maxBytes`. */
  static async open(
    path: string,
    { sizeBytes, maxBytes }: { readonly sizeBytes: number; readonly maxBytes: number },
  ): Promise<LogTimeWriter> {
    const file = await open(path, constants.O_WRONLY | constants.O_CREAT, 0o600);
    const writer = new LogTimeWriter(path, file, maxBytes);
    await writer.dropFrom(sizeBytes);
    return writer;
  }

  /** Removes the records from an offset on, after the log file has lost those bytes. */
  async dropFrom(offset: number): Promise<void> {
    const { index } = await new LogTimeReader(this.#path).firstFailing((record) => record.offset < offset);
    this.#bytes = index * recordBytes;
    this.#lastUs = 0;
    await this.#file.truncate(this.#bytes);
  }

  async add(times: readonly LogTime[]): Promise<void> {
    const kept: LogTime[] = [];
    for (const time of times) {
      if (Math.abs(time.timeUs - this.#lastUs) < this.#sharedUs(kept.length)) continue;
      kept.push(time);
      this.#lastUs = time.timeUs;
    }
    if (kept.length === 0) return;
    const { bytesWritten } = await this.#file.write(encodeLogTimes(kept), { position: this.#bytes });
    this.#bytes += bytesWritten - (bytesWritten % recordBytes);
  }

  async close(): Promise<void> {
    await this.#file.close();
  }

  /**
   * Returns the microseconds for which further output shares the last record. Once the records take half the log's
   * limit, it doubles with each 64th of that limit, so they never outgrow it.
   */
  #sharedUs(added: number): number {
    const excess = this.#bytes + added * recordBytes - this.#maxLogBytes / 2;
    return excess <= 0 ? 0 : 1_000 * 2 ** Math.floor((excess * 64) / this.#maxLogBytes);
  }
}
