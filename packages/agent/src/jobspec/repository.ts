// SPDX-License-Identifier: MPL-2.0
// Reads the checkout of a Git source. Its files are a tenant's input: they may read each other and nothing else.

import { readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { join, matchesGlob, relative, resolve } from 'node:path';
import { AppError, type Clock, installPaths, keyedRandom } from '#base';
import { type FileAccess, runInWorker } from '#hcl';
import { type DeclaredObjects, readDeclaredObjects } from './directory.ts';

/** Time in milliseconds that parsing all files of a Git source may take. */
const repositoryParseTimeoutMs = 60_000;

/** A checked-out Git repository, and the directory in it that declares objects. */
export interface RepositoryInput {
  readonly checkout: string;
  readonly path: string;
  /** The secret that determines the results of `uuidv4()` and `bcrypt()`. */
  readonly seed: string;
  /** If the directory has a file with one of these names, it need not declare any object. */
  readonly otherFiles?: readonly string[];
}

/** Parses a Git source's files in a worker thread. @throws AppError with the errors of all files */
export async function readRepositoryAsync(
  input: RepositoryInput,
  options: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<DeclaredObjects> {
  const task = { entry: installPaths.worker('jobspec/parse-worker'), input };
  return (await runInWorker(task, { ...options, timeoutMs: repositoryParseTimeoutMs })) as DeclaredObjects;
}

/** Parses a Git source's files, without environment variables or access to files outside the checkout. */
export function readRepository({ checkout, path, seed, otherFiles = [] }: RepositoryInput): DeclaredObjects {
  const root = realpathSync(checkout);
  const directory = realPathInside(root, join(root, path));
  if (directory === undefined || !statSync(directory).isDirectory())
    throw new AppError('invalid', `the repository has no directory ${JSON.stringify(path)}`);
  return readDeclaredObjects(directory, {
    random: keyedRandom(seed),
    mayBeEmpty: otherFiles.some((name) => realPathInside(root, join(directory, name)) !== undefined),
    filesAt: (from) => filesInside(root, from),
    // Git stores no other empty directories.
    isSubmodule: () => true,
  });
}

/** Returns undefined both for a path that does not exist and for one outside the root, which must not be told apart. */
function realPathInside(root: string, path: string): string | undefined {
  try {
    const real = realpathSync(path);
    return `${real}/`.startsWith(`${root}/`) ? real : undefined;
  } catch {
    return undefined;
  }
}

/** File access in which `/` is the repository's root. */
function filesInside(root: string, directory: string): FileAccess {
  const absolute = (path: string): string => resolve('/', relative(root, directory), path);
  const find = (path: string, kind: 'isFile' | 'isDirectory'): string | undefined => {
    const real = realPathInside(root, join(root, absolute(path)));
    return real !== undefined && statSync(real)[kind]() ? real : undefined;
  };
  return {
    absolute,
    expandHome: (path) => path,
    exists: (path) => find(path, 'isFile') !== undefined,
    read: (path, maxBytes) => {
      const file = find(path, 'isFile');
      if (file === undefined) throw new AppError('not-found', `the repository has no file ${path}`);
      if (statSync(file).size > maxBytes)
        throw new AppError('limit', `${path} has more than ${maxBytes} bytes`);
      return readFileSync(file);
    },
    glob: (from, pattern, maxFiles) => {
      const start = find(from, 'isDirectory');
      const found = start === undefined ? [] : filesBelow(start).filter((path) => matchesGlob(path, pattern));
      if (found.length > maxFiles)
        throw new AppError('limit', `the pattern matches more than ${maxFiles} files`);
      return found.sort();
    },
  };
}

/** Lists regular files by their relative paths, without following links. */
function filesBelow(start: string): string[] {
  const files: string[] = [];
  const directories = [''];
  for (const directory of directories)
    for (const entry of readdirSync(join(start, directory), { withFileTypes: true })) {
      if (entry.isDirectory()) directories.push(join(directory, entry.name));
      else if (entry.isFile()) files.push(join(directory, entry.name));
    }
  return files;
}
