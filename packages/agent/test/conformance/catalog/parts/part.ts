// SPDX-License-Identifier: MPL-2.0
// Defines a part of the conformance run, which tests one third-party program against the catalog.

import { execFile } from 'node:child_process';
import type { TestContext } from 'node:test';
import { promisify } from 'node:util';

export interface PartContext {
  /** Used to register cleanup. */
  readonly t: Pick<TestContext, 'after'> & TestContext;
  /** Aborted when the part exceeds its time limit. */
  readonly signal: AbortSignal;
  /** Prints a progress line immediately. */
  readonly tell: (line: string) => void;
}

export interface Part {
  readonly name: string;
  /** A single word that selects the part with `--only`. */
  readonly id: string;
  /** The time limit in milliseconds, including downloads and builds. */
  readonly limitMs: number;
  readonly run: (context: PartContext) => Promise<void>;
}

/** Thrown to skip a part whose prerequisites are unavailable on this machine. */
export class LeftOut extends Error {}

/** Timeout for a program to print its version, in milliseconds. */
const versionMs = 30_000;

/** Checks that a program is installed. @throws LeftOut with installation instructions */
export async function mustHave(program: string, flag: string, remedy: string): Promise<void> {
  try {
    await promisify(execFile)(program, [flag], { timeout: versionMs });
  } catch (error) {
    const isMissing = (error as { code?: unknown }).code === 'ENOENT';
    throw isMissing ? new LeftOut(`${program} is not installed: ${remedy}`) : error;
  }
}

/** Runs a Go download or build. @throws LeftOut if Go or the network is unavailable */
export async function fetched<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const { code, stderr = '' } = error as { code?: unknown; stderr?: string };
    if (code === 'ENOENT') throw new LeftOut('Go is not installed');
    // A build failure after a successful download is not a network problem, so it is not skipped.
    if (!/dial tcp|no such host|timeout|connection refused|40[34] |50\d /i.test(stderr)) throw error;
    throw new LeftOut(stderr.trim().split('\n').at(-1) ?? '');
  }
}
