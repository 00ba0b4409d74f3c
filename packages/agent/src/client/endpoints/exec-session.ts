// SPDX-License-Identifier: MPL-2.0
// Connects an exec session to a streaming RPC. When either side ends, both do.

import type { Readable, Writable } from 'node:stream';
import type { ExecInput } from '@serai/api';
import type { ExecSession } from '#drivers';
import type { RpcStream } from '#rpc';

/** Maximum number of output bytes in one exec frame, before base64 encoding. Larger output is split. */
export const maxExecFrameBytes = 64 * 1024;

/**
 * Serves an exec session over a stream. Returns once the exit code was sent, or once the caller has disconnected and
 * the process was killed.
 */
export async function serveExec(
  session: ExecSession,
  stream: RpcStream,
  signal: AbortSignal,
): Promise<{ readonly exitCode: number }> {
  const giveUp = (): void => {
    session.kill();
    // A send may be blocked on a caller that does not read.
    stream.close();
  };
  signal.addEventListener('abort', giveUp, { once: true });
  if (signal.aborted) giveUp();
  // This settles at the latest when the stream is closed below.
  const input = takeInput(session, stream).catch(() => session.kill());
  try {
    await Promise.all([
      giveOutput('stdout', session.stdout, stream),
      giveOutput('stderr', session.stderr, stream),
    ]);
    const end = await session.wait();
    await stream.send(frameOf({ exited: true, result: resultOf(end) }));
    return { exitCode: end.exitCode };
  } finally {
    signal.removeEventListener('abort', giveUp);
    session.kill();
    // Unread output would keep the process's exit from being noticed.
    for (const output of [session.stdout, session.stderr]) output.destroy();
    await session.wait();
    stream.close();
    await input;
  }
}

async function takeInput(session: ExecSession, stream: RpcStream): Promise<void> {
  for await (const frame of stream.frames()) {
    const { Stdin, TtySize } = frame as ExecInput;
    if (TtySize) session.resize({ rows: TtySize.Height, columns: TtySize.Width });
    if (Stdin?.Data && Stdin.Data.length > 0) await write(session.stdin, Stdin.Data);
    if (Stdin?.Close) session.stdin.end();
  }
  // The caller has disconnected.
  session.kill();
}

/** Writes with backpressure. Also resolves if the stream closes. */
function write(stdin: Writable, data: Uint8Array): Promise<void> {
  if (stdin.destroyed || stdin.writableEnded || stdin.write(data)) return Promise.resolve();
  return new Promise((resolve) => {
    const done = (): void => {
      stdin.off('drain', done).off('close', done).off('error', done);
      resolve();
    };
    stdin.on('drain', done).on('close', done).on('error', done);
  });
}

async function giveOutput(kind: 'stdout' | 'stderr', output: Readable, stream: RpcStream): Promise<void> {
  try {
    for await (const chunk of output) {
      const data = chunk as Buffer;
      for (let at = 0; at < data.length; at += maxExecFrameBytes) {
        const part = data.subarray(at, at + maxExecFrameBytes);
        await stream.send(frameOf({ [kind]: { data: part.toString('base64') } }));
      }
    }
  } catch (error) {
    // A stream that was destroyed while being read has simply ended.
    if (!output.destroyed) throw error;
  }
  await stream.send(frameOf({ [kind]: { close: true } }));
}

/** Formats an exit result as Nomad does, omitting zero values. */
function resultOf(end: { readonly exitCode: number; readonly signal: number; readonly oomKilled: boolean }) {
  return {
    ...(end.exitCode === 0 ? {} : { exit_code: end.exitCode }),
    ...(end.signal === 0 ? {} : { signal: end.signal }),
    ...(end.oomKilled ? { oom_killed: true } : {}),
  };
}

function frameOf(value: unknown): { readonly Error: null; readonly Payload: Buffer } {
  return { Error: null, Payload: Buffer.from(JSON.stringify(value)) };
}
