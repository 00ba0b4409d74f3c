// SPDX-License-Identifier: MPL-2.0
// Runs a program of the machine to its end: CNI plugins, ip, iptables, nft.

import { spawn } from 'node:child_process';
import { AppError } from '#base';

/** Timeout in milliseconds for a networking command or CNI plugin. After it, the process is killed. */
export const programTimeoutMs = 60_000;
/**
 * Maximum number of bytes kept of each output stream of a networking command. The rest is dropped. A large machine's
 * firewall rules take a few megabytes.
 */
export const maxProgramOutputBytes = 32 * 1024 * 1024;

export interface Program {
  /** a path, or a name that is looked for in PATH */
  readonly file: string;
  readonly args?: readonly string[];
  /** on top of PATH, which is all that it gets of the agent's environment */
  readonly env?: Readonly<Record<string, string>>;
  /** for its standard input */
  readonly input?: string;
}

export interface ProgramEnd {
  /** -1: killed */
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Resolves when it has ended, however it did. @throws AppError `not-found` when there is no such program. */
export type RunProgram = (program: Program) => Promise<ProgramEnd>;

/** Where administrators' programs are, also when the agent's PATH is a user's. */
const adminFolders = ['/usr/local/sbin', '/usr/sbin', '/sbin', '/usr/local/bin', '/usr/bin', '/bin'];

/** Folders in which programs are looked for. */
export function programPath(): string[] {
  return [...(process.env['PATH'] ?? '').split(':').filter((folder) => folder !== ''), ...adminFolders];
}

export const runProgram: RunProgram = ({ file, args = [], env = {}, input = '' }) =>
  new Promise((resolve, reject) => {
    const child = spawn(file, args, {
      env: { PATH: programPath().join(':'), ...env },
      timeout: programTimeoutMs,
      killSignal: 'SIGKILL',
      stdio: 'pipe',
    });
    const stdout = collect(child.stdout);
    const stderr = collect(child.stderr);
    child.once('error', (cause: NodeJS.ErrnoException) => {
      const missing = cause.code === 'ENOENT';
      const reason = missing ? 'there is no such program on this machine' : cause.message;
      reject(new AppError(missing ? 'not-found' : 'internal', `can't run ${file}: ${reason}`, { cause }));
    });
    child.once('close', (code) => resolve({ exitCode: code ?? -1, stdout: stdout(), stderr: stderr() }));
    // it may end without having read it
    child.stdin.on('error', () => {});
    child.stdin.end(input);
  });

function collect(stream: NodeJS.ReadableStream): () => string {
  const chunks: Buffer[] = [];
  let bytes = 0;
  stream.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes <= maxProgramOutputBytes) chunks.push(chunk);
  });
  return () => Buffer.concat(chunks).toString('utf8');
}

/** @throws AppError `internal` with what the program said, when it failed. */
export async function mustRun(run: RunProgram, program: Program): Promise<string> {
  const { exitCode, stdout, stderr } = await run(program);
  if (exitCode === 0) return stdout;
  const said = shortText(stderr) || shortText(stdout) || `exit code ${exitCode}`;
  throw new AppError('internal', `${[program.file, ...(program.args ?? [])].join(' ')} failed: ${said}`);
}

/** Maximum length in characters of a networking command's output when it is quoted in an error. The rest is cut off. */
const maxQuotedLength = 600;

export function shortText(text: string): string {
  const line = text.trim().replace(/(?<!\s)\s*\n\s*/g, '; ');
  return line.length > maxQuotedLength ? `${line.slice(0, maxQuotedLength)}…` : line;
}
