// SPDX-License-Identifier: MPL-2.0
// Forwards a managed etcd's log to the agent's. etcd writes to a file, so that it can keep running without an agent.

import { type FileHandle, open } from 'node:fs/promises';
import { any, decode, map } from '@serai/api';
import type { Clock, Logger, LogLevel } from '#base';

/** Interval between reads of the file, in milliseconds. */
const pollMs = 2_000;
/** Size in bytes at which a managed etcd's log file is truncated, once all of it has been read. */
const maxLogBytes = 8 * 1024 * 1024;
/** Bytes per read. */
const chunkBytes = 64 * 1024;
/** Interval in milliseconds in which a warning is logged once. etcd repeats some with every heartbeat to a lost peer. */
const warningIntervalMs = 10_000;

/** Tails a managed etcd's log file into the agent's log, and detects fatal conditions in it. */
export class EtcdLog {
  readonly #path: string;
  readonly #clock: Clock;
  readonly #log: Logger;
  #rest = '';
  #from = 0;
  /** The last warning or error. */
  #reason = '';
  #removed = false;
  #unreadable = '';
  #follows = false;
  readonly #waiting: (() => void)[] = [];
  #wake = (): void => {};
  #warned = { messages: new Set<string>(), untilMs: 0 };

  constructor(path: string, dependencies: { readonly clock: Clock; readonly log: Logger }) {
    this.#path = path;
    this.#clock = dependencies.clock;
    this.#log = dependencies.log;
  }

  /** Whether etcd reported its permanent removal from the cluster. */
  get wasRemoved(): boolean {
    return this.#removed;
  }

  /** Why etcd cannot read its write-ahead log; empty if it can. */
  get unreadable(): string {
    return this.#unreadable;
  }

  /** The last warning or error that etcd logged. */
  get reason(): string {
    return this.#reason;
  }

  /** Skips what is already in the file. */
  async start(): Promise<void> {
    const file = await open(this.#path, 'a', 0o600);
    try {
      this.#from = (await file.stat()).size;
    } finally {
      await file.close();
    }
  }

  /** Forwards new lines until the signal aborts. */
  async follow(signal: AbortSignal): Promise<void> {
    const file = await open(this.#path, 'a+', 0o600);
    this.#follows = true;
    try {
      let at = this.#from;
      while (!signal.aborted) {
        const waiting = this.#waiting.splice(0);
        at = await this.#read(file, at);
        for (const notify of waiting) notify();
        const woken = new AbortController();
        this.#wake = () => woken.abort();
        if (this.#waiting.length > 0) continue;
        await this.#clock.sleep(pollMs, AbortSignal.any([signal, woken.signal])).catch(() => {});
      }
      await this.#read(file, at);
    } finally {
      this.#follows = false;
      for (const notify of this.#waiting.splice(0)) notify();
      await file.close();
    }
  }

  /** Reads all new lines once, for use without `follow`. */
  async readAll(): Promise<void> {
    const file = await open(this.#path, 'a+', 0o600);
    try {
      this.#from = await this.#read(file, this.#from);
    } finally {
      await file.close();
    }
  }

  /** Resolves once everything written so far has been read. */
  async caughtUp(): Promise<void> {
    if (!this.#follows) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.push(resolve);
    this.#wake();
    await promise;
  }

  async #read(file: FileHandle, from: number): Promise<number> {
    const bytes = Buffer.allocUnsafe(chunkBytes);
    let at = from;
    for (;;) {
      const { bytesRead } = await file.read(bytes, 0, chunkBytes, at);
      if (bytesRead === 0) break;
      at += bytesRead;
      this.#take(bytes.toString('utf8', 0, bytesRead));
    }
    if (at < maxLogBytes) return at;
    // etcd appends, so it continues at the start of the truncated file.
    await file.truncate(0);
    return 0;
  }

  #take(text: string): void {
    const lines = (this.#rest + text).split('\n');
    this.#rest = lines.pop() ?? '';
    for (const line of lines) if (line !== '') this.#line(line);
  }

  #line(text: string): void {
    const { level, message, fields } = parseEtcdLine(text);
    const error = fields['error'];
    if (removal.test(`${message} ${String(error)}`)) this.#removed = true;
    if (level === 'error' && unreadableLog.test(String(error))) this.#unreadable = String(error);
    if (level === 'error' || level === 'warn') {
      this.#reason = error === undefined ? message : `${message}: ${String(error)}`;
    }
    if (level === 'warn' && this.#isRepeated(message)) this.#log.debug(message, fields);
    else if (level !== 'off') this.#log[level](message, fields);
  }

  #isRepeated(warning: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#warned.untilMs)
      this.#warned = { messages: new Set(), untilMs: nowMs + warningIntervalMs };
    const isRepeated = this.#warned.messages.has(warning);
    this.#warned.messages.add(warning);
    return isRepeated;
  }
}

/** etcd's message when it is no longer a member. */
const removal = /the member has been permanently removed from the cluster/;
/** Write-ahead log errors: corruption, or an entry that etcd before 3.5.5 writes but cannot read. */
const unreadableLog = /^wal(pb)?: /;
/** etcd's log fields that are not forwarded. */
const dropped = new Set(['level', 'ts', 'caller', 'msg', 'stacktrace']);
/** Expected messages at startup and on membership changes. */
const harmless =
  /strongly discouraged|TCP streaming connection|find remote peer|exceeded recommended request limit|simple token is not|grpc server on single port|learner is not ready/;
/** Errors that etcd logs for its own listeners and Raft node when it is stopped. */
const shutdownErrors =
  /^(http: Server closed|mux: server closed|raft: stopped|accept .*: use of closed network connection)$/;
/** The error that a new member logs until it has received its first entries. */
const newMemberError = /missing term information$/;

/** Parses one line of etcd's JSON log. Other lines are passed on as they are. */
export function parseEtcdLine(text: string): {
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
} {
  const line = parseObject(text);
  if (!line) return { level: 'info', message: text, fields: {} };
  const message = String(line['msg'] ?? '');
  const fields = Object.fromEntries(Object.entries(line).filter(([name]) => !dropped.has(name)));
  const level = levelOf(String(line['level']), message, String(line['error'] ?? ''));
  return { level, message, fields };
}

/** Maps etcd's log level to ours. Its verbose info level becomes debug. */
function levelOf(level: string, message: string, error: string): LogLevel {
  if (harmless.test(message) || level === 'info' || level === 'debug') return 'debug';
  const isExpected = shutdownErrors.test(error) || newMemberError.test(error);
  if (isExpected && (level === 'warn' || level === 'error')) return 'debug';
  return level === 'warn' ? 'warn' : 'error';
}

function parseObject(text: string): Record<string, unknown> | undefined {
  if (!text.startsWith('{')) return undefined;
  try {
    return decode(map(any), JSON.parse(text)) ?? undefined;
  } catch {
    return undefined;
  }
}
