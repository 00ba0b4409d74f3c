// SPDX-License-Identifier: MPL-2.0
// Waits for a script in a task: its output, cut to what is kept, and how it ended.

import type { Readable } from 'node:stream';
import { maxCheckOutputBytes, type ScriptResult } from '#checks';
import type { ExecSession } from '#drivers';

/** Rejects with the signal's reason when aborted; then nothing is left of the script. */
export async function scriptResult(session: ExecSession, signal: AbortSignal): Promise<ScriptResult> {
  const aborted = Promise.withResolvers<never>();
  const onAbort = (): void => aborted.reject(signal.reason);
  signal.addEventListener('abort', onAbort, { once: true });
  if (signal.aborted) onAbort();
  try {
    session.stdin.end();
    const output = new KeptOutput();
    output.read(session.stdout);
    output.read(session.stderr);
    const exit = await Promise.race([session.wait(), aborted.promise]);
    await output.settled();
    return { exitCode: exit.error === undefined ? exit.exitCode : -1, output: output.text };
  } finally {
    signal.removeEventListener('abort', onAbort);
    // also what a script leaves behind
    session.kill();
  }
}

/** Reads on when it has enough: a script must not be held up by a full pipe. */
class KeptOutput {
  readonly #chunks: Buffer[] = [];
  readonly #ends: Promise<void>[] = [];
  #length = 0;

  read(stream: Readable): void {
    const end = Promise.withResolvers<void>();
    this.#ends.push(end.promise);
    stream.on('data', (chunk: Buffer) => {
      if (this.#length >= maxCheckOutputBytes) return;
      this.#chunks.push(chunk);
      this.#length += chunk.length;
    });
    stream.once('error', () => end.resolve());
    stream.once('close', () => end.resolve());
    stream.once('end', () => end.resolve());
  }

  /** Everything that was written has arrived. */
  async settled(): Promise<void> {
    await Promise.all(this.#ends);
  }

  get text(): string {
    return Buffer.concat(this.#chunks).subarray(0, maxCheckOutputBytes).toString('utf8');
  }
}
