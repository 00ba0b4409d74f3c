// SPDX-License-Identifier: MPL-2.0
// Runs a short-lived program to its end and collects its output.

import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { systemClock } from './time/clock.ts';

/** Default number of characters of each output stream of a program after which the rest is dropped. */
const keptOutputLength = 1024 * 1024;

interface ProgramOptions extends Pick<SpawnOptions, 'cwd' | 'env' | 'uid' | 'gid' | 'signal' | 'killSignal'> {
  readonly input?: string | Uint8Array;
  /** What follows `input`, once it is known. */
  readonly laterInput?: Promise<string | Uint8Array>;
  /** After this much real time, the program gets `killSignal`. */
  readonly timeoutMs?: number;
  readonly keptLength?: number;
  readonly onSpawn?: (child: ChildProcess) => void;
}

/** The exit code and output of a program. */
export interface ProgramResult {
  /** -1 if it was killed. */
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program, and resolves with any exit code. @throws Node's error if it can't start or the signal aborts */
export function runProgram(
  file: string,
  args: readonly string[],
  { input, laterInput, timeoutMs, keptLength = keptOutputLength, onSpawn, ...options }: ProgramOptions = {},
): Promise<ProgramResult> {
  return new Promise((resolve, reject) => {
    const child = spawn(file, args, {
      ...options,
      stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
    });
    const output = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const)
      child[name]?.setEncoding('utf8').on('data', (text: string) => {
        if (output[name].length < keptLength) output[name] += text;
      });
    const stop = (): void => {
      child.kill(options.killSignal);
      // Its own children may keep the pipes open.
      for (const stream of [child.stdout, child.stderr]) stream?.destroy();
    };
    const timer = timeoutMs ? systemClock.after(timeoutMs, stop) : undefined;
    child.on('error', reject).once('close', (code) => {
      timer?.cancel();
      resolve({ exitCode: code ?? -1, ...output });
    });
    // It may exit without reading its input.
    const stdin = child.stdin?.on('error', () => {});
    if (laterInput) {
      stdin?.write(input ?? '');
      laterInput.then((rest) => stdin?.end(rest), stop);
    } else stdin?.end(input);
    onSpawn?.(child);
  });
}

/** The error of `mustRunProgram`. It has output if the program started. */
export type ProgramError = Error & Partial<ProgramResult>;

/** Runs a program that must exit with 0, and whose standard output must be complete. @throws ProgramError */
export const mustRunProgram: typeof runProgram = async (file, args, options) => {
  const result = await runProgram(file, args, options);
  const limit = options?.keptLength ?? keptOutputLength;
  if (result.stdout.length >= limit) throw new Error(`${file} printed too much: ${limit} characters or more`);
  if (result.exitCode === 0) return result;
  throw Object.assign(new Error(`Command failed: ${[file, ...args].join(' ')}\n${result.stderr}`), result);
};
