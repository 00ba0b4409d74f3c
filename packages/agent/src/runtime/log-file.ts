// SPDX-License-Identifier: MPL-2.0
// The agent's log file, rotated by size and age. `serai.log` is the active file, and rotated ones are `serai-<unix ns>.log`.

import { closeSync, openSync, readdirSync, renameSync, rmSync, statSync, writeSync } from 'node:fs';
import { basename, dirname, extname, join } from 'node:path';
import { type Clock, formatLogJson, formatLogText, type LogEntry, type LogSink, makeDirectory } from '#base';

/** The path, format and rotation settings of the agent's log file. */
interface LogFileOptions {
  readonly path: string;
  readonly json: boolean;
  readonly rotateBytes: number;
  readonly rotateMs: number;
  readonly maxFiles: number;
}

/** Returns the file that the agent logs to, for a `log_file` that may name a directory. */
export const activeLogPath = (path: string): string => (path.endsWith('/') ? join(path, 'serai.log') : path);

/** A log sink that writes to a file and rotates it by size and age. */
export class LogFile {
  readonly #options: LogFileOptions;
  readonly #clock: Clock;
  #fd: number | undefined;
  #bytes = 0;
  #openedMs = 0;

  constructor(options: LogFileOptions, clock: Clock) {
    this.#options = { ...options, path: activeLogPath(options.path) };
    this.#clock = clock;
  }

  open(): void {
    const { path } = this.#options;
    makeDirectory(dirname(path), 0o700);
    this.#fd = openSync(path, 'a', 0o600);
    this.#bytes = statSync(path).size;
    this.#openedMs = this.#clock.nowMs();
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
  }

  /** Writes one entry. It is dropped if that fails, so that a full disk does not stop the agent. */
  readonly sink: LogSink = (entry: LogEntry) => {
    const line = this.#options.json ? formatLogJson(entry) : formatLogText(entry).trimStart();
    try {
      this.#rotate(entry.timeMs);
      if (this.#fd !== undefined) this.#bytes += writeSync(this.#fd, line);
    } catch {
      this.close();
      this.#reopen();
    }
  };

  #reopen(): void {
    try {
      this.open();
    } catch {
      // Tried again with the next line.
    }
  }

  #rotate(nowMs: number): void {
    if (this.#fd === undefined) this.open();
    const { path, rotateBytes, rotateMs } = this.#options;
    const full = rotateBytes > 0 && this.#bytes >= rotateBytes;
    const old = rotateMs > 0 && nowMs - this.#openedMs >= rotateMs && this.#bytes > 0;
    if (!full && !old) return;
    this.close();
    const extension = extname(path);
    const stem = path.slice(0, path.length - extension.length);
    renameSync(path, `${stem}-${this.#clock.nowNs()}${extension}`);
    this.#removeOld();
    this.open();
  }

  #removeOld(): void {
    const { path, maxFiles } = this.#options;
    if (maxFiles === 0) return;
    const extension = extname(path);
    const stem = `${basename(path, extension)}-`;
    const closed = readdirSync(dirname(path))
      .filter((name) => name.startsWith(stem) && /^\d+$/.test(basename(name, extension).slice(stem.length)))
      .sort();
    const surplus = maxFiles < 0 ? closed.length : closed.length - maxFiles;
    for (const name of closed.slice(0, Math.max(0, surplus)))
      rmSync(join(dirname(path), name), { force: true });
  }
}
