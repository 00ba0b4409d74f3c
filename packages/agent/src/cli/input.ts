// SPDX-License-Identifier: MPL-2.0
// Reads size-limited input from files and standard input, and prompts on the terminal.

import { createReadStream, fstatSync, openSync } from 'node:fs';
import { WriteStream } from 'node:tty';
import { decodeTextFile } from '#base';

/** Default maximum size in bytes of a file or standard input that the CLI reads. Larger input is rejected. */
const maxInputBytes = 64 * 1024 * 1024;

/** Reads a file, or standard input for `-`, as UTF-8. */
export async function readInput(path: string, maxBytes?: number): Promise<string> {
  return decodeTextFile(await readBytes(path, maxBytes), path === '-' ? 'standard input' : path);
}

/** Reads a file, or standard input for `-`, as bytes. Throws if it exceeds `maxBytes`. */
export async function readBytes(path: string, maxBytes: number = maxInputBytes): Promise<Buffer> {
  const stream = path === '-' ? process.stdin : createReadStream(path);
  const chunks: Uint8Array[] = [];
  let length = 0;
  try {
    for await (const chunk of stream) {
      length += (chunk as Uint8Array).length;
      if (length > maxBytes) throw new Error(`it is larger than ${maxBytes} bytes`);
      chunks.push(chunk as Uint8Array);
    }
  } catch (error) {
    throw readable(error as NodeJS.ErrnoException);
  }
  return Buffer.concat(chunks, length);
}

function readable(error: NodeJS.ErrnoException): Error {
  const reasons: Readonly<Record<string, string>> = {
    ENOENT: 'no such file',
    EACCES: 'permission denied',
    EISDIR: 'it is a directory',
  };
  const reason = reasons[error.code ?? ''];
  return reason === undefined ? error : new Error(reason, { cause: error });
}

/** Whether standard input is a pipe, a file or a socket. */
export function stdinIsPiped(): boolean {
  try {
    const stat = fstatSync(0);
    return stat.isFIFO() || stat.isFile() || stat.isSocket();
  } catch {
    return false;
  }
}

/** Prompts on the terminal and returns the reply, or '' if the input ends. If standard error is redirected, it repeats `warning`. */
export async function ask(question: string, warning?: string): Promise<string> {
  const { createInterface } = await import('node:readline/promises');
  const terminal = process.stderr.isTTY ? undefined : new WriteStream(openSync('/dev/tty', 'w'));
  if (warning) terminal?.write(`${warning}\n`);
  const lines = createInterface({ input: process.stdin, output: terminal ?? process.stderr });
  const ended = new Promise<string>((resolve) => lines.once('close', () => resolve('')));
  try {
    return (await Promise.race([lines.question(`${question} `), ended])).trim();
  } finally {
    lines.close();
    terminal?.destroy();
  }
}

/** Prompts on the terminal without showing the reply. Returns undefined if the input ends. */
export async function askHidden(question: string): Promise<string | undefined> {
  const { createInterface } = await import('node:readline/promises');
  const lines = createInterface({ input: process.stdin, terminal: true, historySize: 0 });
  const ended = new Promise<undefined>((resolve) => lines.once('close', () => resolve(undefined)));
  // In raw mode, the terminal does not turn Ctrl-C into a signal.
  lines.once('SIGINT', () => {
    process.once('SIGINT', () => lines.close());
    process.kill(process.pid, 'SIGINT');
  });

  process.stderr.write(question);
  try {
    return await Promise.race([lines.question(''), ended]);
  } finally {
    lines.close();
    process.stderr.write('\n');
  }
}
