// SPDX-License-Identifier: MPL-2.0
// Repeats a passing health check through one process that stays in its container, because the engine spends tens of
// milliseconds of CPU time on starting each command. The engine starts that process as it would the check, which therefore
// inherits the same user, limits and confinement.

import { on } from 'node:events';
import type { Clock } from '#base';
import type { ScriptResult } from '#checks';
import type { ExecSession } from '#drivers';

/**
 * Milliseconds after which a check repeater is replaced, so that the engine looks up the container's user and working
 * directory again. One that ended early is not replaced sooner.
 */
export const repeaterLifetimeMs = 300_000;

/** The layout of `reply` in `supervisor/native/repeat.c`: exit code, length of the output, and room for the output. */
const headerBytes = 8;
const replyBytes = headerBytes + 3 * 1024;

/** Gets the result of one run of a check, or undefined if it must be run again. On abort, it kills the check and rejects. */
export type CheckRun = (signal: AbortSignal) => Promise<ScriptResult | undefined>;

/** The repeater process of one health check. */
export class CheckRepeater {
  readonly #start: () => Promise<ExecSession | undefined>;
  readonly #clock: Clock;
  #session: ExecSession | undefined;
  #startedMs = Number.NEGATIVE_INFINITY;
  #hasPassed = false;

  /** @param start starts the process, or returns undefined if the container has no repeater */
  constructor(start: () => Promise<ExecSession | undefined>, clock: Clock) {
    this.#start = start;
    this.#clock = clock;
  }

  /** Returns the check's next run, or undefined if the engine must start it. */
  async next(): Promise<CheckRun | undefined> {
    if (this.#clock.monotonicMs() - this.#startedMs >= repeaterLifetimeMs) {
      // One run without a repeater shows a failure that its presence hides, as from a check that counts processes.
      if (this.#session) {
        this.close();
        return undefined;
      }
      this.#startedMs = this.#clock.monotonicMs();
      this.#session = await this.#start().catch(() => undefined);
      this.#session?.stderr.resume();
    }
    const session = this.#session;
    return session && ((signal) => this.#run(session, signal));
  }

  /** Lets the process exit. */
  close(): void {
    this.#session?.stdin.end();
    this.#session?.stdout.resume();
    this.#session = undefined;
  }

  async #run(session: ExecSession, signal: AbortSignal): Promise<ScriptResult | undefined> {
    let result: ScriptResult | undefined;
    try {
      result = await requestRun(session, signal);
    } finally {
      if (!result) session.kill();
      if (result?.exitCode === 0) this.#hasPassed = true;
      else this.close();
    }
    // A check that has never passed here may fail because of the repeater, such as one that counts processes.
    return this.#hasPassed ? result : undefined;
  }
}

/** Has a repeater run its command. Returns undefined if it has exited, or sends anything but one reply. */
async function requestRun(
  { stdin, stdout }: ExecSession,
  signal: AbortSignal,
): Promise<ScriptResult | undefined> {
  if (!stdout.readable) return undefined;
  const chunks = on(stdout, 'data', { signal, close: ['end', 'close'] });
  stdin.write('\n');
  stdout.resume();
  let reply = Buffer.alloc(0);
  for await (const [chunk] of chunks) {
    reply = Buffer.concat([reply, chunk]);
    if (reply.length >= replyBytes) break;
  }
  // Other processes of the container can write to this stream.
  stdout.pause();
  if (reply.length !== replyBytes) return undefined;
  const output = reply.toString('utf8', headerBytes, headerBytes + reply.readUInt32LE(4));
  return { exitCode: reply.readUInt32LE(0), output };
}
