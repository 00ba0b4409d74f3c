// SPDX-License-Identifier: MPL-2.0
// Runs command lines in sequence and records their output, without the values that change between runs.

import { execFile } from 'node:child_process';
import { systemClock } from '../../../src/base/index.ts';
import { readBytes, readInput } from '../../../src/cli/input.ts';
import { dispatch } from '../../../src/cli/run.ts';
import { FakeTerminal } from '../../../src/testing/index.ts';

export interface Said {
  readonly line: string;
  readonly code: number;
  readonly out: string;
}

export interface RunOptions {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
}

/** Splits a line into words, with as much of the shell's quoting rules as these lines need. */
const words = (line: string): string[] =>
  [...line.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, plain]) => quoted ?? plain ?? '');

/** Runs a command line with the real Consul binary. */
export async function byProgram(program: string, line: string, { cwd, env }: RunOptions): Promise<Said> {
  return await new Promise((resolve) => {
    const child = execFile(program, words(line), { cwd, env: { ...process.env, ...env } }, (error, stdout) =>
      resolve({ line, code: typeof error?.code === 'number' ? error.code : 0, out: plain(stdout) }),
    );
    child.stdin?.end();
  });
}

/** Runs a command line with Serai's CLI, in this process. */
export async function byUs(line: string, { cwd, env }: RunOptions): Promise<Said & { readonly err: string }> {
  const ui = new FakeTerminal();
  const at = (path: string): string => (path === '-' || path.startsWith('/') ? path : `${cwd}/${path}`);
  const code = await dispatch(['consul', ...words(line)], {
    ui,
    env: { ...process.env, ...env },
    cwd,
    clock: systemClock,
    signal: new AbortController().signal,
    readInput: (path, most) => readInput(at(path), most),
    readBytes: (path, most) => readBytes(at(path), most),
    stdinIsPiped: false,
  });
  return { line, code, out: plain(ui.out), err: ui.err };
}

function plain(text: string): string {
  return (
    text
      .replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, '<uuid>')
      .replace(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d+)? \+0000 UTC/g, '<time>')
      .replace(/(Index +)\d+/g, '$1<n>')
      .replace(/to index \d+/, 'to index <n>')
      .replace(/127\.0\.0\.1:\d+ +/g, '<address> ')
      .replace(/Master Token|Bootstrap Token \(Global Management\)/g, '<first token>')
      // This built-in policy was added in Consul 1.16.
      .replace(/^builtin\/global-read-only:\n( {3}.*\n?)+/m, '')
      .replace(/^(Node +ID +Address) +/m, '$1 ')
      .replace(/^(box +)[0-9a-f]{8} /gm, '$1<id> ')
      .trimEnd()
  );
}
