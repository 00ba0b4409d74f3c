// SPDX-License-Identifier: MPL-2.0
// Writes a task's output to rotated files as the supervisor does: `web.stdout.0`, `.1`, …, with the highest the newest.
// Tasks may be able to write to the directory, so no symbolic link is followed.

import { type FileHandle, rm } from 'node:fs/promises';
import { dirname, relative } from 'node:path';
import { AppError, SafeDir } from '#base';
import { type LogTime, LogTimeWriter, logTimeAt, logTimesPath } from '#supervisor';

const newline = 0x0a;
const logMode = 0o644;
/**
 * Maximum number of consecutive log file names that are skipped because a link or directory occupies them. After that,
 * opening the log fails.
 */
const maxSkips = 64;
/** Microseconds of output between checks whether somebody has truncated the log file. */
const sizeCheckUs = 1_000_000;

/** A position in a rotated log: the file's number and size. */
export interface LogPosition {
  readonly index: number;
  readonly sizeBytes: number;
}

/** The directory, base file name and rotation limits of the log files of one output stream of a Docker task. */
export interface RotatedLogOptions {
  readonly logDir: string;
  /** The task's state directory, which holds the times of its output. */
  readonly stateDir: string;
  readonly task: string;
  readonly type: 'stdout' | 'stderr';
  readonly maxFiles: number;
  readonly maxFileBytes: number;
}

/** Writes one output stream of a task to size-limited, rotated files. */
export class RotatedLog {
  readonly #options: RotatedLogOptions;
  readonly #dir: SafeDir;
  readonly #path: string;
  #file: FileHandle | undefined;
  #times: LogTimeWriter | undefined;
  #sizeCheckedUs = 0;
  /** The file's real size, which differs from the position after somebody else has changed the file. */
  #fileBytes = 0;
  #position: LogPosition = { index: 0, sizeBytes: 0 };
  /** Whether the last write ended inside a line. */
  #isMidLine = false;

  constructor(options: RotatedLogOptions) {
    this.#options = options;
    // logDir is <alloc>/alloc/logs, and tasks can replace anything below <alloc>.
    const root = dirname(dirname(options.logDir));
    this.#dir = new SafeDir(root);
    this.#path = relative(root, options.logDir);
  }

  get position(): LogPosition {
    return this.#position;
  }

  /** Opens the newest file for appending. */
  async open(): Promise<void> {
    const newest = (await this.#files()).at(-1);
    await this.#openFile(newest?.index ?? 0);
  }

  /** Returns the number of bytes written after a position. */
  async bytesSince(position: LogPosition): Promise<number> {
    const later = (await this.#files()).filter(({ index }) => index >= position.index);
    const bytes = later.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return Math.max(0, later[0]?.index === position.index ? bytes - position.sizeBytes : bytes);
  }

  /** Appends output. The offsets of its times count from the start of `data`. */
  async write(data: Buffer, times: readonly LogTime[]): Promise<void> {
    await this.#checkSize(times[0]?.timeUs ?? this.#sizeCheckedUs);
    let rest = data;
    while (rest.length > 0) {
      const room = this.#options.maxFileBytes - this.#position.sizeBytes;
      if (room <= 0) {
        await this.#openFile(this.#position.index + 1);
        continue;
      }
      const maySplit = this.#isMidLine || this.#position.sizeBytes === 0;
      const part = rest.subarray(0, partOf(rest, room, maySplit));
      if (part.length > 0) this.#isMidLine = part.at(-1) !== newline;
      await this.#record(times, data.length - rest.length, part.length);
      await this.#file?.appendFile(part);
      this.#fileBytes += part.length;
      this.#position = { index: this.#position.index, sizeBytes: this.#position.sizeBytes + part.length };
      rest = rest.subarray(part.length);
      if (rest.length > 0) await this.#openFile(this.#position.index + 1);
    }
  }

  async close(): Promise<void> {
    const files = [this.#file, this.#times];
    this.#file = undefined;
    this.#times = undefined;
    await Promise.all(files.map((file) => file?.close()));
  }

  /** Records the times of the part of some output that is written next. A failure costs the times, never the output. */
  async #record(times: readonly LogTime[], from: number, length: number): Promise<void> {
    const timeUs = logTimeAt(times, from);
    if (timeUs === undefined || length === 0) return;
    const later = times.filter(({ offset }) => offset > from && offset < from + length);
    const shift = this.#fileBytes - from;
    const records = [{ offset: from, timeUs }, ...later].map((time) => ({
      ...time,
      offset: time.offset + shift,
    }));
    await this.#times?.add(records).catch(() => {});
  }

  async #checkSize(timeUs: number): Promise<void> {
    if (!this.#file || Math.abs(timeUs - this.#sizeCheckedUs) < sizeCheckUs) return;
    this.#sizeCheckedUs = timeUs;
    const { size } = await this.#file.stat();
    if (size < this.#fileBytes) await this.#times?.dropFrom(size);
    this.#fileBytes = size;
  }

  async #openFile(from: number): Promise<void> {
    await this.close();
    for (let index = from; index < from + maxSkips; index++) {
      const path = this.#pathOf(index);
      try {
        this.#file = await this.#dir.openWrite(path, { how: 'append', mode: logMode });
      } catch (error) {
        // The task has put a link or a directory there.
        if (error instanceof AppError && ['denied', 'invalid'].includes(error.code)) continue;
        throw error;
      }
      const { size } = await this.#file.stat();
      this.#position = { index, sizeBytes: size };
      this.#fileBytes = size;
      const sizes = { sizeBytes: size, maxBytes: this.#options.maxFileBytes };
      this.#times = await LogTimeWriter.open(this.#timesPathOf(index), sizes).catch(() => undefined);
      await this.#removeOld(index);
      return;
    }
    throw new AppError('invalid', `cannot create a log file in ${JSON.stringify(this.#options.logDir)}`);
  }

  async #removeOld(newest: number): Promise<void> {
    const { maxFiles } = this.#options;
    if (newest < maxFiles) return;
    const old = (await this.#files()).map(({ index }) => index).filter((index) => index <= newest - maxFiles);
    // A task may have deleted the log file that is due, but not its times.
    for (const index of new Set([...old, newest - maxFiles])) {
      await this.#dir.remove(this.#pathOf(index)).catch(() => {});
      await rm(this.#timesPathOf(index), { force: true });
    }
  }

  async #files(): Promise<LogPosition[]> {
    const prefix = `${this.#options.task}.${this.#options.type}.`;
    return (await this.#dir.list(this.#path))
      .filter(({ name, kind }) => kind === 'file' && name.startsWith(prefix))
      .filter(({ name }) => /^\d+$/.test(name.slice(prefix.length)))
      .map(({ name, sizeBytes }) => ({ index: Number(name.slice(prefix.length)), sizeBytes }))
      .sort((a, b) => a.index - b.index);
  }

  #pathOf(index: number): string {
    return `${this.#path}/${this.#options.task}.${this.#options.type}.${index}`;
  }

  #timesPathOf(index: number): string {
    return logTimesPath(this.#options.stateDir, this.#options.type, index);
  }
}

/** Returns how many bytes fit, ending at a line break. Without one, the line is split only if `maySplit`. */
function partOf(data: Buffer, room: number, maySplit: boolean): number {
  if (data.length <= room) return data.length;
  const end = data.lastIndexOf(newline, room - 1);
  return end < 0 && maySplit ? room : end + 1;
}
