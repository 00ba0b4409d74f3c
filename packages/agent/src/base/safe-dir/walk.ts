// SPDX-License-Identifier: MPL-2.0
// Opens what a relative path names, one component at a time, each relative to the open directory before it.
//
// Node has no openat(). `/proc/self/fd/<n>/<name>` is one: the kernel goes to the very directory that is open as <n>,
// wherever that was moved meanwhile, and O_NOFOLLOW covers the one component after it. O_PATH opens the entry without
// touching it (no FIFO blocks, no device wakes), so its kind is checked on what is open, not on what was there before.

import type { BigIntStats, Stats } from 'node:fs';
import { constants } from 'node:fs';
import { type FileHandle, open, readlink } from 'node:fs/promises';
import { AppError } from '../errors.ts';
import { encodeFileName } from '../fs/file-name.ts';
import { maxSafeDepth } from './path.ts';

/** O_PATH: not in Node's table; the same number on every Linux architecture that Node runs on. */
const oPath = 0o10000000;

const entryFlags = oPath | constants.O_NOFOLLOW;
const directoryFlags = oPath | constants.O_NOFOLLOW | constants.O_DIRECTORY;

/** Maximum number of symlinks followed in one path, the same as in the kernel. More are treated as a loop. */
const maxLinks = 40;

/**
 * How a confined path treats symlinks. `refuse`: any symlink in the path is an error. `inside`: symlinks are followed
 * while they stay below the root, and absolute ones are relative to the root.
 */
export type LinkPolicy = 'refuse' | 'inside';

/** The file type of a directory entry. */
export type EntryKind = 'file' | 'directory' | 'symlink' | 'fifo' | 'socket' | 'device';

/** Returns the file type that a `stat` result describes. */
export function entryKindOf(stats: Stats | BigIntStats): EntryKind {
  if (stats.isFile()) return 'file';
  if (stats.isDirectory()) return 'directory';
  if (stats.isSymbolicLink()) return 'symlink';
  if (stats.isFIFO()) return 'fifo';
  if (stats.isSocket()) return 'socket';
  return 'device';
}

/** Returns the /proc/self/fd path of an entry in an open directory, as a substitute for openat(). */
export function childPath(directory: FileHandle, name: string | Buffer): string | Buffer {
  const prefix = `/proc/self/fd/${directory.fd}/`;
  if (typeof name !== 'string') return Buffer.concat([Buffer.from(prefix), name]);
  return name.isWellFormed() ? prefix + name : encodeFileName(prefix + name);
}

/** Returns the /proc/self/fd path of an open file handle. */
export function selfPath(handle: FileHandle): string {
  return `/proc/self/fd/${handle.fd}`;
}

/** Opens the directory that a symlink-safe path walk starts from. */
export async function openRoot(root: string): Promise<FileHandle> {
  try {
    return await open(root, oPath | constants.O_DIRECTORY);
  } catch (error) {
    throw fsError(error, root);
  }
}

/** Opens a directory in an open directory; a symbolic link is an error. */
export function openChildDirectory(directory: FileHandle, name: string | Buffer): Promise<FileHandle> {
  return open(childPath(directory, name), directoryFlags);
}

/** Opens a directory entry of any type with O_PATH, without side effects. A symlink is opened itself, not followed. */
export function openChildEntry(directory: FileHandle, name: string): Promise<FileHandle> {
  return open(childPath(directory, name), entryFlags);
}

/**
 * A path resolved inside a confined directory: the open parent directory and the entry's name in it. `name` is
 * undefined for the root itself.
 */
export interface ResolvedPath {
  readonly directory: FileHandle;
  readonly name: string | undefined;
}

/**
 * Resolves the path components `names` without leaving `root`, calls `use` with the open parent directory, and closes
 * everything afterwards. The last component is not inspected, except that a symlink there is followed with `inside` and
 * `followLast`.
 */
export async function withResolvedPath<T>(
  options: {
    root: string;
    names: readonly string[];
    links: LinkPolicy;
    only?: readonly string[] | undefined;
    followLast: boolean;
  },
  use: (place: ResolvedPath) => Promise<T>,
): Promise<T> {
  const walk = new Walk(options.root, options.links, options.only);
  try {
    return await use(await walk.to(options.names, options.followLast));
  } finally {
    await walk.close();
  }
}

/** Number of directories that stay open after their use: the source and the target of a move. */
const maxHeldDirectories = 2;

/** Resolves paths without following links, and keeps their directories open for the next paths in them. */
export class HeldDirectories {
  readonly #root: string;
  /** By their paths, which end with a slash. The latest is last, and none is in use. */
  readonly #idle: { readonly path: string; readonly walk: Walk; readonly directory: FileHandle }[] = [];

  constructor(root: string) {
    this.#root = root;
  }

  async at<T>(names: readonly string[], use: (place: ResolvedPath) => Promise<T>): Promise<T> {
    // The entry may be a directory that is about to be removed or replaced.
    await this.close(['', ...names, ''].join('/'));
    const path = ['', ...names.slice(0, -1), ''].join('/');
    const at = this.#idle.findIndex((each) => each.path === path);
    const [held] = at < 0 ? [] : this.#idle.splice(at, 1);
    const walk = held?.walk ?? new Walk(this.#root, 'refuse', undefined);
    let directory = held?.directory;
    try {
      directory ??= (await walk.to(names, false)).directory;
      return await use({ directory, name: names.at(-1) });
    } finally {
      if (!directory) await walk.close();
      else if (this.#idle.push({ path, walk, directory }) > maxHeldDirectories)
        await this.#idle.shift()?.walk.close();
    }
  }

  /** Closes the directories at and below a path. */
  async close(below = '/'): Promise<void> {
    const closed = this.#idle.filter(({ path }) => path.startsWith(below));
    for (const each of closed) this.#idle.splice(this.#idle.indexOf(each), 1);
    for (const { walk } of closed) await walk.close();
  }
}

type Step =
  | { readonly kind: 'entered' }
  | { readonly kind: 'entry' }
  | { readonly kind: 'link'; readonly target: string };

class Walk {
  readonly #root: string;
  readonly #links: LinkPolicy;
  readonly #only: readonly string[] | undefined;
  /** open directories from the root down to where we are */
  readonly #stack: FileHandle[] = [];
  #linksLeft = maxLinks;

  constructor(root: string, links: LinkPolicy, only: readonly string[] | undefined) {
    this.#only = only;
    this.#root = root;
    this.#links = links;
  }

  #checkAllowed(name: string, names: readonly string[]): void {
    if (this.#stack.length > 1 || !this.#only || this.#only.includes(name)) return;
    const allowed = this.#only.map((each) => JSON.stringify(each)).join(' and ');
    throw new AppError(
      'denied',
      `${JSON.stringify(names.join('/'))} is a link or path that leads out of ${allowed}`,
    );
  }

  async to(names: readonly string[], followLast: boolean): Promise<ResolvedPath> {
    this.#stack.push(await openRoot(this.#root));
    const left = [...names];
    for (let name = left.shift(); name !== undefined; name = left.shift()) {
      if (name === '..') {
        await this.#up(names);
        continue;
      }
      this.#checkAllowed(name, names);
      const last = left.length === 0;
      if (last && !(followLast && this.#links === 'inside')) return { directory: this.#top(), name };
      const step = await this.#enter(name, names, last);
      if (step.kind === 'entry') return { directory: this.#top(), name };
      if (step.kind === 'entered') continue;
      if (step.target.startsWith('/')) await this.#closeTo(1);
      left.unshift(...step.target.split('/').filter((part) => part !== '' && part !== '.'));
    }
    return { directory: this.#top(), name: undefined };
  }

  async close(): Promise<void> {
    await this.#closeTo(0);
  }

  /** Goes into a directory, or reads a link, or leaves anything else in the last place to the caller. */
  async #enter(name: string, names: readonly string[], last: boolean): Promise<Step> {
    const directory = this.#top();
    if (this.#stack.length > maxSafeDepth)
      throw new AppError('invalid', `${JSON.stringify(names.join('/'))} is nested too deeply`);
    try {
      const child = await openChildDirectory(directory, name);
      this.#stack.push(child);
      return { kind: 'entered' };
    } catch (error) {
      const code = errorCode(error);
      if (code !== 'ENOTDIR' && code !== 'ELOOP') {
        if (last && code === 'ENOENT') return { kind: 'entry' };
        throw fsError(error, names.join('/'));
      }
      const target = await readlink(childPath(directory, name)).catch(() => undefined);
      if (target === undefined) {
        if (last) return { kind: 'entry' };
        throw new AppError(
          'not-found',
          `${JSON.stringify(name)} in ${JSON.stringify(names.join('/'))} is not a directory`,
        );
      }
      if (this.#links === 'refuse') throw linkError(names.join('/'));
      this.#linksLeft -= 1;
      if (this.#linksLeft < 0)
        throw new AppError('denied', `too many symbolic links in ${JSON.stringify(names.join('/'))}`);
      return { kind: 'link', target };
    }
  }

  async #up(names: readonly string[]): Promise<void> {
    if (this.#stack.length <= 1)
      throw new AppError(
        'denied',
        `a symbolic link in ${JSON.stringify(names.join('/'))} leads out of its directory`,
      );
    await this.#closeTo(this.#stack.length - 1);
  }

  #top(): FileHandle {
    const top = this.#stack.at(-1);
    if (!top) throw new Error('walk was not started');
    return top;
  }

  async #closeTo(length: number): Promise<void> {
    while (this.#stack.length > length) await this.#stack.pop()?.close();
  }
}

/** Returns an error's `code`, such as `ENOENT`, or '' if it has none. */
export function errorCode(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}

/** Creates the error for a path that contains a symbolic link that may not be followed. */
export function linkError(path: string): AppError {
  return new AppError(
    'denied',
    `${JSON.stringify(path)} is or goes through a symbolic link, which is not followed`,
  );
}

/**
 * Converts a file system error into an AppError whose message names `path` instead of the /proc/self/fd path that the
 * system call used.
 */
export function fsError(error: unknown, path: string): AppError {
  if (error instanceof AppError) return error;
  const quoted = JSON.stringify(path === '' ? '/' : path);
  const cause = { cause: error };
  switch (errorCode(error)) {
    case 'ENOENT':
      return new AppError('not-found', `${quoted} does not exist`, cause);
    case 'ENOTDIR':
      return new AppError('not-found', `${quoted} or one of its parents is not a directory`, cause);
    case 'ELOOP':
      return linkError(path);
    case 'EEXIST':
      return new AppError('conflict', `${quoted} exists already`, cause);
    case 'ENOTEMPTY':
      return new AppError('conflict', `directory ${quoted} is not empty`, cause);
    case 'EBUSY':
      return new AppError('conflict', `${quoted} is in use or a mount point`, cause);
    case 'EISDIR':
      return new AppError('invalid', `${quoted} is a directory`, cause);
    case 'EACCES':
    case 'EPERM':
      return new AppError('denied', `no permission for ${quoted}`, cause);
    case 'ENOSPC':
    case 'EDQUOT':
      return new AppError('limit', `no space left for ${quoted}`, cause);
    case 'EMFILE':
    case 'ENFILE':
      return new AppError('limit', `too many open files while using ${quoted}`, cause);
    case 'ENAMETOOLONG':
      return new AppError('invalid', `${quoted} is too long`, cause);
    default:
      return new AppError('internal', `${quoted}: ${errorCode(error) || String(error)}`, cause);
  }
}
