// SPDX-License-Identifier: MPL-2.0
// Starts the agent as a process of its own session and waits until it works. Whatever goes wrong, no half-started process
// is left: it is ended, and its last words are the error.

import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { AppError, type Clock, makeDirectory } from '#base';
import { type KnownProcess, removePidFile, writePidFile } from './pid-file.ts';
import { processIdentity } from './process-identity.ts';

export interface LaunchOptions {
  /** program and arguments */
  readonly argv: readonly [string, ...string[]];
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly pidFile: string;
  /** gets what the process writes to standard error; emptied at each start */
  readonly errorFile: string;
  /** its own log, which says why it waits */
  readonly logFile?: string;
  /** true: it works. What it throws is the reason why not yet. */
  readonly ready: () => Promise<boolean>;
  readonly timeoutMs: number;
  /** it may have to wait for others: then it runs on after that time */
  readonly mayWait?: boolean;
}

export interface Launched {
  readonly process: KnownProcess;
  /** what it waits for; undefined: it works */
  readonly waitsFor: string | undefined;
}

export interface LaunchDependencies {
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Milliseconds between two looks at whether it is ready. */
const lookMs = 25;
/** Milliseconds that a process that is not wanted gets to end in order. */
const endMs = 5_000;
/** Maximum number of final log lines shown when a background agent fails to start. Earlier lines are omitted. */
const maxLastLines = 15;

export async function launch(
  options: LaunchOptions,
  { clock, signal }: LaunchDependencies,
): Promise<Launched> {
  const logBefore = await sizeOf(options.logFile);
  const child = await start(options);
  const ended = new Ended(child);
  const identity = processIdentity(child.pid ?? 0);
  const known = { pid: child.pid ?? 0, identity: identity ?? '' };
  try {
    if (identity === undefined) throw await failed(options, ended);
    await writePidFile(options.pidFile, known);
    const waitsFor = await untilReady(options, ended, { clock, signal });
    // From here on it does not keep this process.
    child.unref();
    const trouble = waitsFor === undefined ? '' : await lastTrouble(options.logFile, logBefore);
    return { process: known, waitsFor: trouble === '' ? waitsFor : trouble };
  } catch (error) {
    await end(child, ended, clock);
    await removePidFile(options.pidFile, known);
    if (!(error instanceof AppError) || error.code !== 'timeout') throw error;
    const trouble = await lastTrouble(options.logFile, logBefore);
    throw trouble === '' ? error : new AppError('timeout', `${error.message}\nIts log says: ${trouble}`);
  }
}

async function sizeOf(path: string | undefined): Promise<number> {
  const file = path === undefined ? undefined : await stat(path).catch(() => undefined);
  return file?.size ?? 0;
}

/** The latest error that the agent has logged since its start, or its latest warning, without the time. */
async function lastTrouble(path: string | undefined, from: number): Promise<string> {
  if (path === undefined) return '';
  const log = await readFile(path).catch(() => Buffer.alloc(0));
  const lines = log.subarray(from).toString('utf8').split('\n');
  const latest = (level: string): string | undefined =>
    lines.findLast((line) => line.includes(` [${level}] `));
  const last = latest('ERROR') ?? latest('WARN') ?? '';
  return last.replace(/^\S+ \[[A-Z]+\] +/, '');
}

async function start({ argv: [program, ...args], env, errorFile }: LaunchOptions): Promise<ChildProcess> {
  makeDirectory(dirname(errorFile), 0o700);
  const fd = openSync(errorFile, 'w', 0o600);
  try {
    const child = spawn(program, args, {
      cwd: '/',
      env: { ...env },
      // A session of its own: it survives this terminal, and Ctrl-C here does not reach it.
      detached: true,
      stdio: ['ignore', 'ignore', fd],
    });
    await new Promise((resolve, reject) => {
      child.once('spawn', resolve);
      child.once('error', (error) =>
        reject(new AppError('internal', `can't start ${program}: ${error.message}`)),
      );
    });
    return child;
  } finally {
    closeSync(fd);
  }
}

/** Whether the process has ended, and how. */
class Ended {
  how: string | undefined;
  readonly #waiting: Promise<void>;

  constructor(child: ChildProcess) {
    this.#waiting = new Promise((resolve) => {
      child.once('exit', (code, signal) => {
        this.how = signal === null ? `exit code ${code}` : `signal ${signal}`;
        resolve();
      });
    });
  }

  async within(ms: number, clock: Clock): Promise<boolean> {
    const late = new AbortController();
    await Promise.race([this.#waiting, clock.sleep(ms, late.signal).catch(() => {})]);
    late.abort();
    return this.how !== undefined;
  }
}

/** @returns why it does not work yet, where it may wait; else undefined */
async function untilReady(
  options: LaunchOptions,
  ended: Ended,
  { clock, signal }: LaunchDependencies,
): Promise<string | undefined> {
  const deadlineMs = clock.monotonicMs() + options.timeoutMs;
  let reason = 'it did not answer';
  for (;;) {
    if (signal.aborted) throw new AppError('canceled', 'interrupted: the agent was stopped again');
    if (ended.how !== undefined) throw await failed(options, ended);
    try {
      if (await options.ready()) return undefined;
    } catch (error) {
      reason = AppError.from(error).message;
    }
    if (clock.monotonicMs() > deadlineMs) {
      if (options.mayWait) return reason;
      throw new AppError(
        'timeout',
        `the agent was not ready after ${options.timeoutMs / 1000} s and was stopped again: ${reason}`,
      );
    }
    await ended.within(lookMs, clock);
  }
}

async function failed({ errorFile }: LaunchOptions, ended: Ended): Promise<AppError> {
  const text = (await readFile(errorFile, 'utf8').catch(() => '')).trimEnd();
  // The agent's own last word; where it has none, whatever was written last.
  const own = text.lastIndexOf('Error starting agent:');
  const last = own >= 0 ? text.slice(own) : text.split('\n').slice(-maxLastLines).join('\n');
  const words = last === '' ? `it could not even write to ${errorFile}` : last;
  const next = last === '' || last.includes('ENOSPC') ? '. The disk is full: make room and try again' : '';
  return new AppError(
    'internal',
    `the agent ended at its start (${ended.how ?? 'at once'}): ${words}${next}`,
  );
}

async function end(child: ChildProcess, ended: Ended, clock: Clock): Promise<void> {
  if (ended.how !== undefined) return;
  child.kill('SIGTERM');
  if (await ended.within(endMs, clock)) return;
  child.kill('SIGKILL');
  await ended.within(endMs, clock);
}

/** Returns the command line that runs Serai with `args`: the launcher, or the script on this Node binary. */
export function selfCommand(program: string | undefined, args: readonly string[]): LaunchOptions['argv'] {
  if (program === undefined) throw new AppError('internal', 'the path of the serai binary is unknown');
  return /\.m?[jt]s$/.test(program) ? [process.execPath, program, ...args] : [program, ...args];
}
