// SPDX-License-Identifier: MPL-2.0
// Resolves a task's `command` to an executable.

import { constants, existsSync } from 'node:fs';
import { access, stat } from 'node:fs/promises';
import { dirname, isAbsolute, join, relative } from 'node:path';
import { AppError, SafeDir } from '#base';
import type { TaskPaths } from '../contract.ts';

/** The search path for a task without PATH: that of a root shell on Linux. */
const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/**
 * Makes a task's command executable, because downloaded files are not: the first of the candidate paths that exists in
 * the allocation directory. It follows no symbolic link and skips a file with other hard links, so it never changes a
 * file of the host.
 */
export async function makeExecutable(
  candidates: readonly string[],
  { sharedDir }: Pick<TaskPaths, 'sharedDir'>,
): Promise<void> {
  const allocDir = dirname(sharedDir);
  for (const candidate of candidates.filter((path) => path.startsWith(`${allocDir}/`))) {
    if ((await examine(candidate)) === 'missing') continue;
    try {
      await using file = await new SafeDir(allocDir).openRead(relative(allocDir, candidate));
      const { mode, nlink } = await file.stat();
      if (nlink === 1 && (mode & 0o111) === 0) await file.chmod((mode & 0o777) | ((mode & 0o444) >> 2));
    } catch {
      // The start reports that the command is not executable.
    }
    return;
  }
}

/**
 * Resolves a command to an absolute path. A relative one is searched in the task's `local` directory, then in the task
 * directory and, for a bare name, in the task's PATH.
 * @throws AppError `invalid` that lists where it searched
 */
export async function findCommand(
  command: string,
  where: { taskDir: string; localDir: string; env: Readonly<Record<string, string>> },
): Promise<string> {
  if (command.includes('\0')) throw new AppError('invalid', 'command must not contain a NUL byte');
  if (isAbsolute(command)) return await check(command);
  let refused: string | undefined;
  for (const candidate of commandCandidates(command, where)) {
    const found = await examine(candidate);
    if (found === 'executable') return candidate;
    if (found === 'not executable') refused ??= candidate;
  }
  if (refused !== undefined) throw notExecutable(refused);
  const tried = command.includes('/')
    ? "the task's directory"
    : `the task's directory and PATH (${pathOf(where.env)})`;
  throw new AppError('invalid', `command ${JSON.stringify(command)} was not found in ${tried}`);
}

/**
 * Returns the paths at which a task's relative command may be, in search order: the `local` directory, the task
 * directory and, for a bare name, the task's PATH.
 */
export function commandCandidates(
  command: string,
  where: { taskDir: string; localDir: string; env: Readonly<Record<string, string>> },
): string[] {
  const directories = [where.localDir, where.taskDir];
  // Relative PATH entries would depend on the agent's working directory.
  if (!command.includes('/')) directories.push(...pathOf(where.env).split(':').filter(isAbsolute));
  return directories.map((directory) => join(directory, command));
}

/** Finds a host executable in the agent's PATH, or returns undefined. */
export async function findInPath(name: string, path: string | undefined): Promise<string | undefined> {
  for (const directory of pathOf({ PATH: path ?? '' })
    .split(':')
    .filter(isAbsolute)) {
    const candidate = join(directory, name);
    // Driver fingerprints repeat this search, and a synchronous miss is much cheaper.
    if (existsSync(candidate) && (await examine(candidate)) === 'executable') return candidate;
  }
  return undefined;
}

function pathOf({ PATH = '' }: Readonly<Record<string, string>>): string {
  return PATH === '' ? defaultPath : PATH;
}

async function check(path: string): Promise<string> {
  switch (await examine(path)) {
    case 'executable':
      return path;
    case 'not executable':
      throw notExecutable(path);
    case 'missing':
      throw new AppError('invalid', `command ${JSON.stringify(path)} was not found`);
  }
}

/** Checks a file with the agent's permissions. If the task's user has fewer, the start reports it. */
async function examine(path: string): Promise<'executable' | 'not executable' | 'missing'> {
  try {
    if (!(await stat(path)).isFile()) return 'missing';
  } catch {
    return 'missing';
  }
  try {
    await access(path, constants.X_OK);
    return 'executable';
  } catch {
    return 'not executable';
  }
}

function notExecutable(path: string): AppError {
  return new AppError('invalid', `command ${JSON.stringify(path)} is not executable: run chmod +x on it`);
}
