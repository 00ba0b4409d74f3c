// SPDX-License-Identifier: MPL-2.0
// The name and timestamp of a release, and helpers to run its build commands.

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root: string = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

export type Arch = 'x64' | 'arm64';

export interface Release {
  readonly version: string;
  /** Seconds since 1970. All files get this timestamp, so that the same sources give the same bytes. */
  readonly epoch: number;
  /** The directory for intermediate files. */
  readonly work: string;
  /** The output directory for the packages. */
  readonly out: string;
  /** Whether the packages for an architecture contain etcd and restic. */
  readonly hasGoPrograms: boolean;
  /** compression level of the archive, the image and the Debian package */
  readonly gzipLevel: number;
}

/** Runs a command. @throws with the command's output if it fails */
export function run(
  command: string,
  args: readonly string[],
  options: { cwd?: string; env?: object } = {},
): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    cwd: options.cwd ?? root,
    env: { ...process.env, ...options.env },
    encoding: 'utf8',
    maxBuffer: 1 << 28,
  });
  if (error && 'code' in error && error.code === 'ENOENT') throw new Error(`needs the program ${command}`);
  if (status !== 0) throw new Error(`${command} ${args.join(' ')}:\n${stdout}${stderr}`);
  return stdout;
}

export function manifest(): { version: string; optionalDependencies: Record<string, string> } {
  return JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
}

/** Returns SOURCE_DATE_EPOCH if it is set, or else the time of the commit. */
export function releaseEpoch(): number {
  const given = process.env['SOURCE_DATE_EPOCH'];
  return Number(given ?? run('git', ['log', '-1', '--format=%ct']).trim());
}
