// SPDX-License-Identifier: MPL-2.0
// One output of a task in files of limited size, as the supervisor writes them for other drivers: `web.stdout.0`, `.1`, …,
// the highest is the newest. A task may be able to write to the directory: so no link is followed.

import type { FileHandle } from 'node:fs/promises';
import { dirname, relative } from 'node:path';
import { AppError, SafeDir } from '#base';

const newline = 0x0a;
const logMode = 0o644;
/**
 * Maximum number of consecutive log file names that are skipped because a link or directory occupies them. After that,
 * opening the log fails.
 */
const maxSkips = 64;

export interface LogPlace {
  /** of the file */
  readonly index: number;
  readonly sizeBytes: number;
}

export interface RotatedLogOptions {
  readonly logDir: string;
  /** `web.stdout` */
  readonly name: string;
  readonly maxFiles: number;
  readonly maxFileBytes: number;
}

export class RotatedLog {
  readonly #options: RotatedLogOptions;
  readonly #dir: SafeDir;
  readonly #path: string;
  #file: FileHandle | undefined;
  #place: LogPlace = { index: 0, sizeBytes: 0 };

  constructor(options: RotatedLogOptions) {
    this.#options = options;
    // <alloc>/alloc/logs: tasks can replace all below <alloc>
    const root = dirname(dirname(options.logDir));
    this.#dir = new SafeDir(root);
    this.#path = relative(root, options.logDir);
  }

  get place(): LogPlace {
    return this.#place;
  }

  /** Goes on in the newest file. */
  async open(): Promise<void> {
    const newest = (await this.#files()).at(-1);
    await this.#openFile(newest?.index ?? 0);
  }

  /** Bytes that were written after a place. */
  async bytesSince(place: LogPlace): Promise<number> {
    const later = (await this.#files()).filter(({ index }) => index >= place.index);
    const bytes = later.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return Math.max(0, later[0]?.index === place.index ? bytes - place.sizeBytes : bytes);
  }

  async write(data: Buffer): Promise<void> {
    let rest = data;
    while (rest.length > 0) {
      const room = this.#options.maxFileBytes - this.#place.sizeBytes;
      if (room <= 0) {
        await this.#openFile(this.#place.index + 1);
        continue;
      }
      const part = rest.subarray(0, partOf(rest, room));
      await this.#file?.appendFile(part);
      this.#place = { index: this.#place.index, sizeBytes: this.#place.sizeBytes + part.length };
      rest = rest.subarray(part.length);
      if (rest.length > 0) await this.#openFile(this.#place.index + 1);
    }
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }

  async #openFile(from: number): Promise<void> {
    await this.close();
    for (let index = from; index < from + maxSkips; index++) {
      const path = this.#pathOf(index);
      try {
        this.#file = await this.#dir.openWrite(path, { how: 'append', mode: logMode });
      } catch (error) {
        // a link or a directory of the task's
        if (error instanceof AppError && ['denied', 'invalid'].includes(error.code)) continue;
        throw error;
      }
      const { size } = await this.#file.stat();
      this.#place = { index, sizeBytes: size };
      await this.#removeOld(index);
      return;
    }
    throw new AppError('invalid', `no log file can be made in ${JSON.stringify(this.#options.logDir)}`);
  }

  async #removeOld(newest: number): Promise<void> {
    const { maxFiles } = this.#options;
    if (newest < maxFiles) return;
    for (const { index } of await this.#files())
      if (index <= newest - maxFiles) await this.#dir.remove(this.#pathOf(index)).catch(() => {});
  }

  async #files(): Promise<LogPlace[]> {
    const prefix = `${this.#options.name}.`;
    return (await this.#dir.list(this.#path))
      .filter(({ name, kind }) => kind === 'file' && name.startsWith(prefix))
      .filter(({ name }) => /^\d+$/.test(name.slice(prefix.length)))
      .map(({ name, sizeBytes }) => ({ index: Number(name.slice(prefix.length)), sizeBytes }))
      .sort((a, b) => a.index - b.index);
  }

  #pathOf(index: number): string {
    return `${this.#path}/${this.#options.name}.${index}`;
  }
}

/** What fits, up to the end of a line where there is one. */
function partOf(data: Buffer, room: number): number {
  if (data.length <= room) return data.length;
  const end = data.lastIndexOf(newline, room - 1);
  return end < 0 ? room : end + 1;
}
