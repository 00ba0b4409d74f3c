// SPDX-License-Identifier: MPL-2.0
// Fault injection for a running machine: its clock and etcd's disk. Uses Debian's faketime and strace.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { chmodSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../stage/program.ts';
import { childrenOf, type Machine } from './machine.ts';

/** Timeout for strace to attach to etcd, in milliseconds. */
const heldMs = 20_000;

/**
 * Returns the path of the library that intercepts time calls, or undefined if the faketime package is not installed.
 */
export function faketimeLibrary(): string | undefined {
  const root = '/usr/lib';
  return readdirSync(root)
    .filter((name) => name.includes('-linux-'))
    .map((name) => join(root, name, 'faketime'))
    .flatMap((path) =>
      listed(path).includes('libfaketimeMT.so.1') ? [`${path}/libfaketimeMT.so.1`] : [],
    )[0];
}

export const hasStrace = (): boolean => spawnSync('strace', ['-V']).status === 0;

function listed(path: string): string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}

/**
 * Skews an agent's wall clock, which keeps running at normal speed. etcd is unaffected, because Go bypasses libraries
 * and calls the kernel directly.
 */
export class WrongClock {
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
    this.set(0);
  }

  /** Sets the clock this many seconds ahead of the real time. The agent sees the change within a second. */
  set(seconds: number): void {
    writeFileSync(this.#file, `${seconds < 0 ? '' : '+'}${seconds}\n`);
  }

  get env(): Readonly<Record<string, string>> {
    return {
      LD_PRELOAD: faketimeLibrary() ?? '',
      FAKETIME_TIMESTAMP_FILE: this.#file,
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      DONT_FAKE_MONOTONIC: '1',
      NO_FAKE_STAT: '1',
      // Machines reuse the same PIDs and share one /dev/shm.
      FAKETIME_DISABLE_SHM: '1',
    };
  }
}

const failFlushes = ['-e', 'trace=fsync,fdatasync', '-e', 'inject=fsync,fdatasync:error=EIO'];

/** Makes etcd's disk flushes fail for as long as a test needs. */
export class FailingFlushes {
  /** The wrapper to start instead of etcd. */
  readonly program: string;
  readonly #mark: string;
  #strace: ChildProcess | undefined;

  constructor(of: { readonly program: string; readonly mark: string }) {
    this.program = of.program;
    this.#mark = of.mark;
    const script = [
      '#!/bin/sh',
      `[ -e "${this.#mark}" ] && [ "$1" != --version ] || exec etcd "$@"`,
      `exec strace -D -f -qq -o /dev/null --seccomp-bpf ${failFlushes.join(' ')} etcd "$@"`,
    ];
    writeFileSync(this.program, `${script.join('\n')}\n`);
    chmodSync(this.program, 0o755);
  }

  /** Makes flushes fail for the etcd that is running on the machine, and for any that starts later. */
  async begin(machine: Machine): Promise<void> {
    writeFileSync(this.#mark, '');
    const [command = '', ...words] = machine.enter();
    const script = `exec strace -f -o /dev/null ${failFlushes.join(' ')} -p "$(pidof etcd)"`;
    const strace = spawn(command, [...words, '/bin/sh', '-c', script], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#strace = strace;
    let said = '';
    strace.stderr?.on('data', (chunk: Buffer) => {
      said += chunk.toString();
    });
    await eventually('strace holds etcd', heldMs, () => {
      if (strace.exitCode !== null && !said.includes('attached')) throw new Error(`strace: ${said}`);
      return said.includes('attached') ? true : undefined;
    });
  }

  end(): void {
    rmSync(this.#mark, { force: true });
    // strace either exited with the etcd that it traced, or detaches now.
    for (const pid of childrenOf(this.#strace?.pid ?? 0)) process.kill(pid, 'SIGTERM');
  }
}
