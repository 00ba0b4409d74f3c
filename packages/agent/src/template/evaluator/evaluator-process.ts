// SPDX-License-Identifier: MPL-2.0
// One evaluator process, seen from the agent: starts it under memory limits and kills it at the time limit.

import { type ChildProcess, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { AppError, type Clock } from '#base';
import type { EvaluatorMessage, RenderRequest, RenderResult } from './contract.ts';
import {
  evaluatorStartTimeoutMs,
  maxEvaluatorDataBytes,
  maxEvaluatorHeapBytes,
  maxEvaluatorReuseBytes,
  templateRenderTimeoutMs,
} from './limits.ts';

/** The settings with which the agent starts the child processes that render task templates. */
export interface EvaluatorOptions {
  /** Path of the script that calls `serveRenderRequests`. */
  readonly entry: string;
  /** Overrides `templateRenderTimeoutMs`. */
  readonly timeoutMs?: number;
}

/**
 * No core dumps, which would contain secrets; a limit that covers buffers; first choice of the kernel's OOM killer. `ulimit -d`
 * fails only if the inherited limit is lower already.
 */
const launcher = `exec 3>&2 2>/dev/null
ulimit -c 0; ulimit -d ${maxEvaluatorDataBytes / 1024}; echo 1000 >/proc/self/oom_score_adj
exec "$@" 2>&3 3>&-`;

const nodeFlags = [
  `--max-old-space-size=${maxEvaluatorHeapBytes / 2 ** 20}`,
  '--max-semi-space-size=8',
  '--v8-pool-size=1',
  '--disable-warning=ExperimentalWarning',
  // Older versions of Node don't have this flag.
  ...['--disable-sigusr1'].filter((flag) => process.allowedNodeEnvironmentFlags.has(flag)),
];

/** The signals with which V8 and libc end a process that can't allocate memory. */
const memorySignals: readonly string[] = ['SIGABRT', 'SIGTRAP', 'SIGILL', 'SIGSEGV'];
/**
 * Maximum number of characters of a template evaluator's standard error kept to explain a failed start. The rest is
 * dropped.
 */
const maxStartupOutput = 500;

type Outcome =
  | EvaluatorMessage
  | { readonly kind: 'timeout' }
  | { readonly kind: 'exited'; readonly cause: string };

/** The agent's handle on one child process that renders templates. */
export class EvaluatorProcess {
  readonly #child: ChildProcess;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  #onOutcome: ((outcome: Outcome) => void) | undefined;
  #isReady = false;
  #isUsable = true;
  #startupOutput = '';

  constructor({ entry, timeoutMs = templateRenderTimeoutMs }: EvaluatorOptions, clock: Clock) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#child = spawn('/bin/sh', ['-c', launcher, 'sh', process.execPath, ...nodeFlags, entry], {
      cwd: '/',
      env: {},
      // Its own session: Ctrl-C in the agent's terminal must not look like a crash.
      detached: true,
      stdio: ['ignore', 'ignore', 'pipe', 'ignore', 'ipc'],
      serialization: 'advanced',
    });
    this.#child.on('message', (message: EvaluatorMessage) => this.#onOutcome?.(message));
    this.#child.on('error', ({ message }) => this.#exited(message));
    this.#child.on('close', (code, signal) => this.#exited(signal ?? `exit code ${code}`));
    // After the first request, a crash report may quote a task's data, so it is discarded.
    this.#child.stderr?.on('data', (data: Buffer) => {
      if (!this.#isReady) this.#startupOutput = `${this.#startupOutput}${data}`.slice(0, maxStartupOutput);
    });
    // While a request is open, its timer keeps the agent alive.
    this.#child.unref();
    this.#child.channel?.unref();
    (this.#child.stderr as Socket | null)?.unref();
  }

  /** False once the process has exited or was stopped. */
  get isUsable(): boolean {
    return this.#isUsable;
  }

  /** Renders one request at a time, so a crash or timeout always belongs to that request. */
  async render(request: RenderRequest): Promise<RenderResult> {
    const { name } = request.options;
    if (!this.#isReady) await this.#start(name);
    // A failed send means that the process has exited, which `close` reports.
    this.#child.send(request, () => {});
    const outcome = await this.#next(this.#timeoutMs);
    if (!('residentBytes' in outcome) || outcome.residentBytes > maxEvaluatorReuseBytes) this.stop();
    if (outcome.kind === 'rendered') return outcome.result;
    throw outcome.kind === 'failed' ? new AppError('invalid', outcome.message) : this.#failure(name, outcome);
  }

  stop(): void {
    this.#isUsable = false;
    this.#child.kill('SIGKILL');
  }

  async #start(name: string): Promise<void> {
    const outcome = await this.#next(evaluatorStartTimeoutMs);
    this.#isReady = outcome.kind === 'ready';
    if (this.#isReady) return;
    this.stop();
    const cause = outcome.kind === 'exited' ? outcome.cause : 'timed out';
    const output = this.#startupOutput.trim().replace(/\s+/g, ' ');
    throw new AppError(
      'unavailable',
      `template: ${name}: the evaluator process did not start (${cause}${output && `: ${output}`}); check the node's free memory and process limits`,
    );
  }

  #failure(name: string, outcome: Outcome): AppError {
    if (outcome.kind !== 'exited')
      return new AppError(
        'timeout',
        `template: ${name}: rendering exceeded the time limit of ${this.#timeoutMs / 1_000} s; use fewer loop iterations or simpler regular expressions, or move the work to a prestart task`,
      );
    if (memorySignals.includes(outcome.cause))
      return new AppError(
        'invalid',
        `template: ${name}: rendering exceeded the memory limit of ${maxEvaluatorHeapBytes / 2 ** 20} MiB; build smaller strings, lists and maps, or move the work to a prestart task`,
      );
    return new AppError(
      'unavailable',
      `template: ${name}: the evaluator process stopped during rendering (${outcome.cause}); check the node's free memory`,
    );
  }

  async #next(timeoutMs: number): Promise<Outcome> {
    const { promise, resolve } = Promise.withResolvers<Outcome>();
    this.#onOutcome = resolve;
    // If the agent itself was stalled, the reply may be waiting: let the event loop read it first.
    const timer = this.#clock.after(timeoutMs, () => setImmediate(() => resolve({ kind: 'timeout' })));
    try {
      return await promise;
    } finally {
      timer.cancel();
      this.#onOutcome = undefined;
    }
  }

  #exited(cause: string): void {
    this.#isUsable = false;
    this.#onOutcome?.({ kind: 'exited', cause });
  }
}
