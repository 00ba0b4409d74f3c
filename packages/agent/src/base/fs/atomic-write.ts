// SPDX-License-Identifier: MPL-2.0
// Atomic, durable file replacement: after a crash or power loss the file has its old or its new content.

import { mkdir, open, rename, rm, stat, symlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { localPlatform } from '../platform.ts';
import { systemRandom } from '../random.ts';

/** The data of an atomic file write, whole or streamed. */
export type FileContent = string | Uint8Array | AsyncIterable<Uint8Array>;

/** Options for replacing a file atomically, such as its permissions and a check of the new content. */
export interface AtomicWriteOptions {
  /** Permissions of the file, regardless of the umask. Default: 0600. */
  readonly mode?: number;
  /** Creates missing parent directories with these permissions. Default: a missing directory is an error. */
  readonly directoryMode?: number;
  /** Inspects the complete temporary file before it replaces the target. Throwing abandons the write. */
  readonly verify?: (temporaryPath: string) => Promise<void>;
  /** `false` skips fsync. Only for files that may be lost or empty after a reboot. */
  readonly durable?: boolean;
}

/**
 * The file system operations needed to replace a file atomically, as an interface so that tests can substitute a
 * simulated disk.
 */
export interface AtomicFileSystem {
  /** Creates a new file next to `path`, never opening an existing one. Its name ends in `.tmp`. */
  createTemporary(path: string, mode: number): Promise<TemporaryFile>;
  /** Creates one directory. Returns false if it exists; fails with ENOENT if its parent is missing. */
  makeDirectory(path: string, mode: number): Promise<boolean>;
  syncDirectory(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
}

/** An open temporary file that an atomic write fills and then renames. */
export interface TemporaryFile {
  readonly path: string;
  append(bytes: Uint8Array): Promise<void>;
  sync(): Promise<void>;
  close(): Promise<void>;
}

const privateMode = 0o600;

/** The last unfinished write of each path. */
const lastWrites = new Map<string, Promise<unknown>>();

/**
 * Replaces a file atomically. Once it resolves, the new content survives a power loss. Concurrent writes to one path are
 * applied in call order. A symbolic link at `path` is replaced, not followed. In directories that a task can modify, use
 * `SafeDir` instead.
 */
export async function writeFileAtomic(
  path: string,
  content: FileContent,
  options: AtomicWriteOptions = {},
): Promise<void> {
  const write = (): Promise<void> => writeFileAtomicOn(nodeFileSystem, path, content, options);
  const writing = lastWrites.get(path)?.then(write, write) ?? write();
  lastWrites.set(path, writing);
  try {
    await writing;
  } finally {
    if (lastWrites.get(path) === writing) lastWrites.delete(path);
  }
}

/**
 * Replaces a file atomically, through a temporary file and a rename, on the given file system, such as a simulated
 * disk. The caller orders concurrent writes.
 */
export async function writeFileAtomicOn(
  system: AtomicFileSystem,
  path: string,
  content: FileContent,
  { mode = privateMode, directoryMode, verify, durable = true }: AtomicWriteOptions = {},
): Promise<void> {
  if (directoryMode !== undefined) await makeDurableDirectory(dirname(path), directoryMode, system);
  const file = await system.createTemporary(path, mode);
  try {
    try {
      if (typeof content === 'string') await file.append(Buffer.from(content));
      else if (content instanceof Uint8Array) await file.append(content);
      else for await (const chunk of content) await file.append(chunk);
      if (durable) await file.sync();
    } finally {
      await file.close();
    }
    await verify?.(file.path);
    await system.rename(file.path, path);
  } catch (error) {
    await system.remove(file.path).catch(() => {});
    throw error;
  }
  if (durable) await system.syncDirectory(dirname(path));
}

/** Makes a path a symbolic link, in place of any file or link, without a moment in which it is missing. */
export async function replaceSymlink(path: string, target: string): Promise<void> {
  const temporary = `${path}.${systemRandom.uuid()}`;
  await symlink(target, temporary);
  await rename(temporary, path);
}

/** Like `mkdir -p`, but every directory it creates survives a power loss. */
export async function makeDurableDirectory(
  path: string,
  mode: number,
  system: AtomicFileSystem = nodeFileSystem,
): Promise<void> {
  const parent = dirname(path);
  const created = await system.makeDirectory(path, mode).catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT' || parent === path) throw error;
    await makeDurableDirectory(parent, mode, system);
    return system.makeDirectory(path, mode);
  });
  if (created) await system.syncDirectory(parent);
}

/** Errors that mean a directory cannot be synced at all: it is write-only, or its file system has no such operation. */
const cannotSync: ReadonlySet<string | undefined> = new Set(['EACCES', 'EINVAL', 'ENOTSUP']);

/** Makes the creations, renames and removals in a directory durable. */
export async function syncDirectory(path: string): Promise<void> {
  if (!localPlatform.syncsDirectories) return;
  try {
    await using directory = await open(path, 'r');
    await directory.sync();
  } catch (error) {
    if (!cannotSync.has((error as NodeJS.ErrnoException).code)) throw error;
  }
}

const nodeFileSystem: AtomicFileSystem = {
  async createTemporary(target, mode) {
    // A name has at most 255 bytes, including the suffix.
    const stem = Buffer.byteLength(basename(target)) > 200 ? join(dirname(target), 'file') : target;
    const path = `${stem}.${Buffer.from(systemRandom.bytes(6)).toString('hex')}.tmp`;
    const file = await open(path, 'wx', mode);
    try {
      // The umask may have cleared bits.
      if (mode !== privateMode) await file.chmod(mode);
    } catch (error) {
      await file.close();
      await rm(path, { force: true });
      throw error;
    }
    return {
      path,
      append: (bytes) => file.writeFile(bytes),
      sync: () => file.sync(),
      close: () => file.close(),
    };
  },
  async makeDirectory(path, mode) {
    try {
      await mkdir(path, { mode });
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EEXIST' && (await stat(path)).isDirectory())
        return false;
      throw error;
    }
  },
  syncDirectory,
  rename,
  remove: (path) => rm(path, { force: true }),
};
