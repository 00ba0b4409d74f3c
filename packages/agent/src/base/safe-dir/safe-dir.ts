// SPDX-License-Identifier: MPL-2.0
// Confined file access. All agent operations below a directory that tasks can write to go through here.
//
// Guarantee: no call reads, writes, lists or removes anything outside the root through a symlink, `..`, an absolute
// path or a race with a task that swaps entries. No call blocks on a FIFO or opens a device. Not covered: hard links
// (the kernel's protected_hardlinks guards against those) and anything that root has mounted below the directory.

import type { Stats } from 'node:fs';
import { constants } from 'node:fs';
import {
  chmod,
  chown,
  type FileHandle,
  link,
  lstat,
  mkdir,
  open,
  opendir,
  readlink,
  rename,
  symlink,
  unlink,
} from 'node:fs/promises';
import { AppError } from '../errors.ts';
import { syncDirectory } from '../fs/atomic-write.ts';
import { decodeFileName, encodeFileName } from '../fs/file-name.ts';
import { type Random, systemRandom } from '../random.ts';
import { splitSafePath } from './path.ts';
import { removeTree } from './remove.ts';
import { type MeasureOptions, measureTree, type TreeUsage } from './usage.ts';
import {
  childPath,
  type EntryKind,
  entryKindOf,
  errorCode,
  fsError,
  HeldDirectories,
  type LinkPolicy,
  linkError,
  openChildDirectory,
  openChildEntry,
  type ResolvedPath,
  selfPath,
  withResolvedPath,
} from './walk.ts';

/** Maximum number of entries in a directory listing. More are an error, since a task can create millions. */
export const maxListEntries = 100_000;
/**
 * Default maximum size in bytes of a file that the agent reads whole from a task-writable directory
 * (`SafeDir.readFile`).
 */
export const defaultReadBytes = 1024 * 1024;
/**
 * Maximum number of attempts at a file operation whose target keeps appearing or disappearing between steps. After
 * that, it fails.
 */
const maxRaces = 16;

/**
 * The name, type, size, mode and owner of a file, as returned by file operations confined to one directory (`SafeDir`).
 */
export interface SafeStat {
  readonly name: string;
  readonly kind: EntryKind;
  readonly sizeBytes: number;
  /** permission bits with setuid, setgid and sticky */
  readonly mode: number;
  readonly modifiedMs: number;
  readonly uid: number;
  readonly gid: number;
  /** Changes when the name refers to another file, which lets a reader detect rotation. */
  readonly inode: number;
}

/** The user and group that own a file. */
export interface SafeOwner {
  readonly uid: number;
  readonly gid: number;
}

/** How a file is opened for writing in a confined directory (`SafeDir`), and the mode and owner of a new file. */
export interface SafeWriteOptions {
  /**
   * replace: empties what is there; append: at its end; exclusive: must not exist; update: keeps the content, for
   * writes at positions. All but `exclusive` create the file when it is missing.
   */
  readonly how?: 'replace' | 'append' | 'exclusive' | 'update';
  /** Mode of a newly created file. The umask does not apply. */
  readonly mode?: number;
  /** Owner of a newly created file. */
  readonly owner?: SafeOwner;
}

const writeFlags = {
  replace: constants.O_WRONLY | constants.O_TRUNC,
  append: constants.O_WRONLY | constants.O_APPEND,
  exclusive: constants.O_WRONLY,
  update: constants.O_RDWR,
} as const;

/**
 * Options of a confined directory (`SafeDir`): how it treats symbolic links, and which top-level entries are
 * accessible.
 */
export interface SafeDirOptions {
  /** How symbolic links below the root are treated. Default: `refuse`. */
  readonly links?: LinkPolicy;
  /** Restricts access, also through symbolic links, to these entries of the root. */
  readonly only?: readonly string[];
  readonly random?: Random;
}

/**
 * File operations confined to the directory `root`, safe against symlinks and races. Keeps no file open between calls,
 * except through `holding`. Tasks must not be able to modify `root` itself or its ancestors.
 */
export class SafeDir {
  readonly root: string;
  readonly #links: LinkPolicy;
  readonly #only: readonly string[] | undefined;
  readonly #random: Random;
  #held: HeldDirectories | undefined;

  constructor(root: string, options: SafeDirOptions = {}) {
    this.root = root;
    this.#links = options.links ?? 'refuse';
    this.#only = options.only;
    this.#random = options.random ?? systemRandom;
  }

  /**
   * Returns the same directory for work on many files. Until it is disposed of, it keeps the latest directories open,
   * instead of opening every part of every path. If a task moves one meanwhile, the work continues in its new place.
   */
  holding(): SafeDir & AsyncDisposable {
    if (this.#links !== 'refuse' || this.#only) throw new Error('this directory must check each path');
    const dir = new SafeDir(this.root, { random: this.#random });
    const held = new HeldDirectories(this.root);
    dir.#held = held;
    return Object.assign(dir, { [Symbol.asyncDispose]: () => held.close() });
  }

  /** Opens a regular file for reading. The caller closes it. */
  async openRead(path: string): Promise<FileHandle> {
    return await this.#at(path, true, (place) => reopen(place, path, constants.O_RDONLY));
  }

  /** Opens a regular file for writing. The caller closes it. */
  async openWrite(path: string, options: SafeWriteOptions = {}): Promise<FileHandle> {
    const how = options.how ?? 'replace';
    return await this.#at(path, true, async (place) => {
      const name = nameOf(place, path);
      for (let race = 0; race < maxRaces; race++) {
        const created = await create(place.directory, name, { ...options, flags: writeFlags[how] });
        if (created) return created;
        if (how === 'exclusive') throw new AppError('conflict', `${JSON.stringify(path)} exists already`);
        try {
          return await reopen(place, path, writeFlags[how]);
        } catch (error) {
          if (!(error instanceof AppError && error.code === 'not-found')) throw error;
        }
      }
      throw new AppError('conflict', `${JSON.stringify(path)} keeps changing`);
    });
  }

  /** @throws AppError `limit` when the file is longer than `maxBytes` (1 MiB when not given). */
  async readFile(path: string, options: { maxBytes?: number } = {}): Promise<Buffer> {
    const maxBytes = options.maxBytes ?? defaultReadBytes;
    await using file = await this.openRead(path);
    // Read up to the limit instead of the reported size, which is 0 for /proc files and stale for growing ones.
    const chunks: Buffer[] = [];
    let total = 0;
    for (;;) {
      const chunk = Buffer.allocUnsafe(Math.min(65_536, maxBytes + 1 - total));
      const { bytesRead } = await file.read(chunk, 0, chunk.length, null);
      if (bytesRead === 0) return Buffer.concat(chunks);
      chunks.push(chunk.subarray(0, bytesRead));
      total += bytesRead;
      if (total > maxBytes)
        throw new AppError('limit', `${JSON.stringify(path)} is longer than ${maxBytes} bytes`);
    }
  }

  /** Replaces a file atomically. A symbolic link at the path is replaced, not followed. */
  async writeFile(
    path: string,
    data: string | Uint8Array,
    options: { mode?: number; owner?: SafeOwner; sync?: boolean } = {},
  ): Promise<void> {
    await this.#at(path, false, async (place) => {
      const name = nameOf(place, path);
      const temporary = `.serai-${Buffer.from(this.#random.bytes(8)).toString('hex')}.tmp`;
      const file = await create(place.directory, temporary, { ...options, flags: constants.O_WRONLY });
      if (!file) throw new AppError('conflict', `${JSON.stringify(path)} keeps changing`);
      try {
        await file.writeFile(data);
        if (options.sync) await file.sync();
        await rename(childPath(place.directory, temporary), childPath(place.directory, name));
      } catch (error) {
        await unlink(childPath(place.directory, temporary)).catch(() => {});
        throw error;
      } finally {
        await file.close();
      }
    });
  }

  /**
   * Replaces a file's content but keeps its inode, so that a bind mount of the file shows the new content. A reader may
   * see a mix of both. Anything but a regular file is replaced as by `writeFile`.
   */
  async overwriteFile(
    path: string,
    data: Uint8Array,
    options: { mode: number; owner?: SafeOwner },
  ): Promise<void> {
    const known = await this.stat(path).catch(() => undefined);
    if (known?.kind !== 'file') return await this.writeFile(path, data, options);
    await using file = await this.openWrite(path, { ...options, how: 'update' });
    if (options.owner) await file.chown(options.owner.uid, options.owner.gid);
    await file.chmod(options.mode);
    // Truncating last means that a reader never finds the file empty.
    await file.writeFile(data);
    await file.truncate(data.length);
  }

  /** Entries of a directory, sorted by name. A link is listed as a link. Names come from `decodeFileName`. */
  async list(path: string, options: { maxEntries?: number } = {}): Promise<SafeStat[]> {
    const maxEntries = options.maxEntries ?? maxListEntries;
    return await this.#inDirectory(path, async (directory) => {
      const entries: SafeStat[] = [];
      for await (const entry of await opendir(`${selfPath(directory)}/`, { encoding: 'latin1' })) {
        if (entries.length >= maxEntries)
          throw new AppError('limit', `${JSON.stringify(path)} has more than ${maxEntries} entries`);
        const name = Buffer.from(entry.name, 'latin1');
        // The entry may have been removed meanwhile.
        const stats = await lstat(childPath(directory, name)).catch(() => undefined);
        if (stats) entries.push(statOf(decodeFileName(name), stats));
      }
      return entries.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
    });
  }

  /** Makes the creations, renames and removals in a directory durable. */
  async syncDirectory(path: string): Promise<void> {
    await this.#inDirectory(path, (directory) => syncDirectory(`${selfPath(directory)}/`));
  }

  /** Returns an entry's metadata. A symbolic link is reported as such, unless the link policy is `inside`. */
  async stat(path: string): Promise<SafeStat> {
    return await this.#at(path, true, async (place) => {
      if (place.name === undefined) return statOf('', await place.directory.stat());
      await using entry = await openChildEntry(place.directory, place.name);
      return statOf(place.name, await entry.stat());
    });
  }

  async exists(path: string): Promise<boolean> {
    try {
      await this.stat(path);
      return true;
    } catch (error) {
      if (error instanceof AppError && error.code === 'not-found') return false;
      throw error;
    }
  }

  /**
   * Makes a directory; with `recursive` also what is missing above it, and one that exists is fine.
   * Mode and owner are given to directories that are made, not to those that were there.
   * `preferredOwner` is ignored if the process or the file system can't set it.
   */
  async mkdir(
    path: string,
    options: {
      recursive?: boolean;
      mode?: number;
      owner?: SafeOwner;
      preferredOwner?: SafeOwner | undefined;
    } = {},
  ): Promise<void> {
    const names = splitSafePath(path);
    const from = options.recursive ? 1 : names.length;
    for (let length = from; length <= names.length; length++) {
      const part = names.slice(0, length).join('/');
      await this.#at(part, false, async (place) => {
        const name = nameOf(place, part);
        try {
          await mkdir(childPath(place.directory, name), { mode: 0o700 });
        } catch (error) {
          if (!(options.recursive && errorCode(error) === 'EEXIST')) throw error;
          // must be a directory already, or a link that the next step follows only if it may
          if (length === names.length) await this.#inDirectory(part, () => Promise.resolve());
          return;
        }
        await using made = await openChildDirectory(place.directory, name);
        const owner = options.owner ?? options.preferredOwner;
        if (owner)
          await chown(`${selfPath(made)}/.`, owner.uid, owner.gid).catch((error: unknown) => {
            if (options.owner) throw error;
          });
        await chmod(`${selfPath(made)}/.`, options.mode ?? 0o755);
      });
    }
  }

  /** Removes a file, link or empty directory; with `recursive` a whole tree. What does not exist is no error then. */
  async remove(path: string, options: { recursive?: boolean } = {}): Promise<void> {
    await this.#at(path, false, async (place) => {
      await removeTree(place.directory, nameOf(place, path), {
        recursive: options.recursive === true,
        path,
        random: this.#random,
      });
    });
  }

  /** Moves an entry below the root; a file in the new place is replaced. */
  async rename(from: string, to: string): Promise<void> {
    await this.#at(from, false, async (source) => {
      await this.#at(to, false, async (target) => {
        await rename(
          childPath(source.directory, nameOf(source, from)),
          childPath(target.directory, nameOf(target, to)),
        );
      });
    });
  }

  /** Creates a symbolic link to `target`. `SafeDir` follows it only if the link policy is `inside`. */
  async symlink(target: string, path: string): Promise<void> {
    await this.#at(path, false, (place) =>
      symlink(encodeFileName(target), childPath(place.directory, nameOf(place, path))),
    );
  }

  async readlink(path: string): Promise<string> {
    return await this.#at(path, false, async (place) =>
      decodeFileName(await readlink(childPath(place.directory, nameOf(place, path)), 'buffer')),
    );
  }

  /** Creates a hard link to a regular file. */
  async link(from: string, to: string): Promise<void> {
    await this.#at(from, false, async (source) => {
      await this.#at(to, false, async (target) => {
        // link() does not follow a symbolic link in the last place of its first argument
        await link(
          childPath(source.directory, nameOf(source, from)),
          childPath(target.directory, nameOf(target, to)),
        );
      });
    });
  }

  /** Sets the mode and owner of a file or directory, never of a symbolic link's target. */
  async setAttributes(path: string, attributes: { mode?: number; owner?: SafeOwner }): Promise<void> {
    await this.#at(path, false, async (place) => {
      await using entry =
        place.name === undefined
          ? await open(`${selfPath(place.directory)}/.`, constants.O_RDONLY)
          : await openChildEntry(place.directory, place.name);
      const kind = entryKindOf(await entry.stat());
      if (kind === 'symlink') throw linkError(path);
      // owner first: chown clears setuid bits that the mode may ask for
      if (attributes.owner) await chown(selfPath(entry), attributes.owner.uid, attributes.owner.gid);
      if (attributes.mode !== undefined) await chmod(selfPath(entry), attributes.mode);
    });
  }

  /** Measures everything below a directory, without following links or entering mounts. */
  async diskUsage(
    path: string,
    options: MeasureOptions = { maxEntries: maxListEntries },
  ): Promise<TreeUsage> {
    return await this.#inDirectory(path, (directory) => measureTree(directory, options));
  }

  async #at<T>(path: string, followLast: boolean, use: (place: ResolvedPath) => Promise<T>): Promise<T> {
    const names = splitSafePath(path);
    try {
      if (this.#held) return await this.#held.at(names, use);
      return await withResolvedPath(
        { root: this.root, names, links: this.#links, only: this.#only, followLast },
        use,
      );
    } catch (error) {
      throw fsError(error, path);
    }
  }

  async #inDirectory<T>(path: string, use: (directory: FileHandle) => Promise<T>): Promise<T> {
    return await this.#at(path, true, async (place) => {
      if (place.name === undefined) return await use(place.directory);
      await using directory = await openChildDirectory(place.directory, place.name).catch(
        (error: unknown) => {
          throw errorCode(error) === 'ENOTDIR'
            ? new AppError('invalid', `${JSON.stringify(path)} is not a directory`)
            : error;
        },
      );
      return await use(directory);
    });
  }
}

function nameOf(place: ResolvedPath, path: string): string {
  if (place.name === undefined)
    throw new AppError('invalid', `${JSON.stringify(path)} is a directory and can't be used here`);
  return place.name;
}

function statOf(name: string, stats: Stats): SafeStat {
  return {
    name,
    kind: entryKindOf(stats),
    sizeBytes: stats.size,
    mode: stats.mode & 0o7777,
    modifiedMs: stats.mtimeMs,
    uid: stats.uid,
    gid: stats.gid,
    inode: stats.ino,
  };
}

/** Opens a regular file that exists: first untouched, to look at its kind, then that very file with `flags`. */
async function reopen(place: ResolvedPath, path: string, flags: number): Promise<FileHandle> {
  await using entry = await openChildEntry(place.directory, nameOf(place, path));
  const kind = entryKindOf(await entry.stat());
  if (kind === 'symlink') throw linkError(path);
  if (kind !== 'file')
    throw new AppError('invalid', `${JSON.stringify(path)} is a ${kind}, not a regular file`);
  return await open(selfPath(entry), flags | constants.O_NONBLOCK);
}

/** Undefined when something has that name already. */
async function create(
  directory: FileHandle,
  name: string,
  options: { flags: number; mode?: number; owner?: SafeOwner },
): Promise<FileHandle | undefined> {
  const flags = options.flags | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW;
  let file: FileHandle;
  try {
    file = await open(childPath(directory, name), flags, 0o600);
  } catch (error) {
    if (errorCode(error) === 'EEXIST') return undefined;
    throw error;
  }
  try {
    if (options.owner) await file.chown(options.owner.uid, options.owner.gid);
    await file.chmod(options.mode ?? 0o644);
    return file;
  } catch (error) {
    await file.close();
    await unlink(childPath(directory, name)).catch(() => {});
    throw error;
  }
}
