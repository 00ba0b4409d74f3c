// SPDX-License-Identifier: MPL-2.0
// Builds what a test host starts from: a Debian 13 system, which is cached for all checkouts, and Serai's package.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { root } from '../e2e/stage/program.ts';
import { lastRelease, oldProgram } from '../released/old-program.ts';

const run = (command: string, args: readonly string[]) =>
  promisify(execFile)(command, args, { cwd: root, maxBuffer: Number.POSITIVE_INFINITY });

/** Returns the directory of an image of build-image.sh. The first call takes minutes. */
export const debianImage = (kind: 'container' | 'vm'): Promise<string> =>
  cached(kind, 'build-image.sh', kind);

/** Returns the archive of fetch-apparmor.sh. */
export const newestAppArmor = async (): Promise<string> =>
  join(await cached('apparmor', 'fetch-apparmor.sh'), 'apparmor.tar');

/** Returns the directory that a script has filled. It runs again when it has changed. */
async function cached(kind: string, scriptName: string, ...args: readonly string[]): Promise<string> {
  const script = join(import.meta.dirname, scriptName);
  const cache = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'serai-tests');
  const version = createHash('sha256').update(readFileSync(script)).digest('hex').slice(0, 12);
  const image = join(cache, `${kind}-${version}`);
  if (existsSync(image)) return image;
  // The script finds the mirror in apt's lists, which a fresh machine lacks.
  if (!(await run('apt-get', ['indextargets'])).stdout) await run('apt-get', ['update']);
  mkdirSync(cache, { recursive: true });
  const partial = mkdtempSync(`${image}.partial-`);
  try {
    await run('bash', [script, ...args, partial]);
    if (!existsSync(image)) renameSync(partial, image);
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return image;
}

/** Packs this checkout's bundle as a Debian package and an archive, without etcd and restic, in a new directory, and returns their paths. */
export async function buildPackages(
  out: string,
  { arch = process.arch as string, only = 'deb,archive' } = {},
): Promise<{ deb: string; archive: string }> {
  const options = [`--only=${only}`, '--fast', '--no-go', '--use-dist', `--arch=${arch}`, `--out=${out}`];
  await run(process.execPath, ['scripts/package.mjs', ...options]);
  const file = (suffix: string): string =>
    join(out, readdirSync(out).find((name) => name.endsWith(suffix)) ?? '');
  return { deb: file('.deb'), archive: file('.tar.gz') };
}

/** Builds the Debian package as the tutorials do, and returns its path. It also updates the checkout's own bundle. */
export async function buildShippedPackage(out: string): Promise<string> {
  await run(process.execPath, ['scripts/bundle.mjs']);
  await run('npm', ['run', 'package', '--', `--out=${out}`]);
  return join(out, readdirSync(out).find((name) => name.endsWith('.deb')) ?? '');
}

/** Builds the Debian package of the last release, with its own scripts, and returns its path. */
export async function buildReleasedPackage(out: string): Promise<string> {
  const script = join(oldProgram(lastRelease), '../scripts/package.mjs');
  await run(process.execPath, [script, '--only=deb', '--fast', `--out=${out}`]);
  return join(out, readdirSync(out).find((name) => name.endsWith('.deb')) ?? '');
}

/** Returns the directory of a container image with sshd, sudo and a package repository. */
export async function sshImage(): Promise<string> {
  const base = await debianImage('container');
  return await cached(`ssh-${basename(base)}`, 'add-ssh.sh', base);
}
