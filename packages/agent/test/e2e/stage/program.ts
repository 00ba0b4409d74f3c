// SPDX-License-Identifier: MPL-2.0
// Runs the built binary as a user would.

import { type ChildProcess, spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import './shipped.ts';

export const root = fileURLToPath(new URL('../../../../../', import.meta.url));

export interface Result {
  /** Null if the process was killed by a signal. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  readonly env: Readonly<Record<string, string>>;
  readonly cwd?: string;
  readonly input?: string | Uint8Array;
  readonly timeoutMs?: number;
  /** A command prefix that runs the binary somewhere else. */
  readonly enter?: readonly string[];
  /** A `serai` binary to use instead of this checkout's. */
  readonly program?: string | undefined;
}

/**
 * Timeout for an expected condition, in milliseconds. A busy machine may need much of it, but only a failing test uses
 * all of it.
 */
export const waitTimeoutMs = 120_000;

/** Run the examples without containers, which not every test machine supports. */
const examples = { NOMAD_VAR_driver: 'raw_exec' };

/** A process that keeps running while the test reads its output. */
export class Running {
  readonly child: ChildProcess;
  readonly ended: Promise<Result>;
  #stdout = '';
  #stderr = '';

  constructor(args: readonly string[], options: RunOptions) {
    const [program = '', ...all] = [...(options.enter ?? []), options.program ?? `${root}serai`, ...args];
    this.child = spawn(program, all, {
      cwd: options.cwd ?? root,
      env: {
        PATH: process.env['PATH'] ?? '',
        SERAI_TEST_NO_DISK_ALERTS: '1',
        HOME: process.env['HOME'] ?? '/',
        TZ: 'UTC',
        ...examples,
        ...options.env,
      },
      stdio: [options.input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
    });
    this.child.stdout?.on('data', (chunk: Buffer) => {
      this.#stdout += chunk.toString();
    });
    this.child.stderr?.on('data', (chunk: Buffer) => {
      this.#stderr += chunk.toString();
    });
    // The process may close its stdin before reading all input.
    this.child.stdin?.on('error', () => {});
    this.child.stdin?.end(options.input);
    this.ended = new Promise((resolve, reject) => {
      this.child.once('error', reject);
      this.child.once('close', (code) => resolve({ code, stdout: this.#stdout, stderr: this.#stderr }));
    });
    // Callers that await the promise still get the error.
    this.ended.catch(() => {});
  }

  get stdout(): string {
    return this.#stdout;
  }
  get stderr(): string {
    return this.#stderr;
  }
  get pid(): number {
    return this.child.pid ?? 0;
  }
  get alive(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** Waits until the output matches the pattern. */
  async until(pattern: RegExp, timeoutMs = waitTimeoutMs): Promise<RegExpExecArray> {
    return eventually(`${pattern} in the output`, timeoutMs, () => {
      const found = pattern.exec(this.#stdout);
      if (!found && !this.alive) throw new Stop(`it ended before: ${this.#stdout}${this.#stderr}`);
      return found ?? undefined;
    });
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM', timeoutMs = waitTimeoutMs): Promise<Result> {
    if (this.alive) this.child.kill(signal);
    const late = AbortSignal.timeout(timeoutMs);
    const kill = (): void => void this.child.kill('SIGKILL');
    late.addEventListener('abort', kill, { once: true });
    const result = await this.ended;
    late.removeEventListener('abort', kill);
    return result;
  }
}

export async function runProgram(args: readonly string[], options: RunOptions): Promise<Result> {
  const running = new Running(args, options);
  const limit = options.timeoutMs ?? waitTimeoutMs;
  const late = AbortSignal.timeout(limit);
  late.addEventListener('abort', () => void running.child.kill('SIGKILL'), { once: true });
  const result = await running.ended;
  if (result.code === null)
    throw new Error(
      `serai ${args.join(' ')} took longer than ${limit} ms:\n${result.stdout}${result.stderr}`,
    );
  return result;
}

/** Aborts `eventually` immediately, because the condition can no longer become true. */
export class Stop extends Error {}

/** Bounds of the pause between two attempts of `eventually`, in milliseconds. */
const minPauseMs = 50;
const maxPauseMs = 1_000;
/** After this many milliseconds, `eventually` polls less often: a longer pause no longer matters. */
const longWaitMs = 5_000;

/** Polls until the callback returns a result. */
export async function eventually<T>(
  what: string,
  timeoutMs: number,
  look: () => T | undefined | Promise<T | undefined>,
): Promise<T> {
  const began = performance.now();
  const deadline = began + timeoutMs;
  let last: unknown;
  while (performance.now() < deadline) {
    const start = performance.now();
    try {
      const found = await look();
      if (found !== undefined) return found;
    } catch (error) {
      if (error instanceof Stop) throw error;
      last = error;
    }
    // An attempt that starts the CLI is expensive: back to back, such attempts would keep a core busy.
    const now = performance.now();
    const pauseMs = Math.min(maxPauseMs, Math.max(minPauseMs, 2 * (now - start)));
    await sleep(now - began > longWaitMs ? 2.5 * pauseMs : pauseMs);
  }
  throw new Error(
    `not within ${timeoutMs} ms: ${what}${last instanceof Error ? `; last: ${last.message}` : ''}`,
  );
}
