// SPDX-License-Identifier: MPL-2.0
// Collects the output and exit code of a script check.

import type { Readable } from 'node:stream';
import { unlessAborted } from '#base';
import { maxCheckOutputBytes, type ScriptResult } from '#checks';
import type { ExecSession } from '#drivers';

/** Waits for a script check and returns its exit code and truncated output. On abort, it kills the script and rejects. */
export async function scriptResult(session: ExecSession, signal: AbortSignal): Promise<ScriptResult> {
  try {
    session.stdin.end();
    const output = new KeptOutput();
    output.read(session.stdout);
    output.read(session.stderr);
    const exit = await unlessAborted(session.wait(), signal);
    await output.settled();
    return { exitCode: exit.error === undefined ? exit.exitCode : -1, output: output.text };
  } finally {
    // This also kills any processes that the script left behind.
    session.kill();
  }
}

/** Collects output up to a limit and discards the rest, so that a script never blocks on a full pipe. */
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

  /** Resolves when all streams have ended. */
  async settled(): Promise<void> {
    await Promise.all(this.#ends);
  }

  get text(): string {
    return Buffer.concat(this.#chunks).subarray(0, maxCheckOutputBytes).toString('utf8');
  }
}
