// SPDX-License-Identifier: MPL-2.0
// Runs an operator's plugin executable once, with limits on its time and output.

import { basename, dirname } from 'node:path';
import type { Clock } from '#base';
import type { Supervisor } from './supervisor.ts';

const searchPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** One call of a plugin executable. */
export interface PluginCall {
  /** Absolute path of the executable. Its directory is the working directory. */
  readonly path: string;
  readonly args: readonly string[];
  /** The whole environment besides `PATH`. Nothing is inherited from the agent. */
  readonly env: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  /** Number of bytes kept of each output stream. */
  readonly maxBytes: number;
  readonly signal?: AbortSignal | undefined;
}

/** The output and exit status of a plugin executable. */
export interface PluginResult {
  readonly stdout: string;
  readonly stderr: string;
  readonly exitCode: number;
  readonly timedOut: boolean;
  /** Whether standard output exceeded `maxBytes`. */
  readonly truncated: boolean;
}

/** Runs a plugin as the agent's user. A timeout or an abort kills it and its descendants. */
export async function runPlugin(
  { path, args, env, timeoutMs, maxBytes, signal }: PluginCall,
  { supervisor, clock }: { readonly supervisor: Pick<Supervisor, 'open'>; readonly clock: Clock },
): Promise<PluginResult> {
  const session = await supervisor.open({
    label: basename(path),
    command: path,
    args: [path, ...args],
    env: { ...env, PATH: searchPath },
    workDir: dirname(path),
  });
  let timedOut = false;
  const kill = (): void => session.kill();
  const timer = clock.after(timeoutMs, () => {
    timedOut = true;
    kill();
  });
  signal?.addEventListener('abort', kill);
  try {
    if (signal?.aborted) kill();
    session.stdin.end();
    const [out, errors, { exitCode }] = await Promise.all([
      drain(session.stdout, maxBytes),
      drain(session.stderr, maxBytes),
      session.wait(),
    ]);
    signal?.throwIfAborted();
    return { stdout: out.text, stderr: errors.text, exitCode, timedOut, truncated: out.truncated };
  } finally {
    timer.cancel();
    signal?.removeEventListener('abort', kill);
  }
}

/** Reads a whole stream so that the plugin never blocks, and keeps its first bytes. */
async function drain(
  stream: AsyncIterable<Buffer>,
  maxBytes: number,
): Promise<{ text: string; truncated: boolean }> {
  const pieces: Buffer[] = [];
  let length = 0;
  for await (const piece of stream) {
    if (length < maxBytes) pieces.push(piece);
    length += piece.length;
  }
  return { text: Buffer.concat(pieces).toString('utf8', 0, maxBytes), truncated: length > maxBytes };
}
