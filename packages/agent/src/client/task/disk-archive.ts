// SPDX-License-Identifier: MPL-2.0
// Packs and unpacks an allocation's ephemeral disk for migration to another node.

import { posix } from 'node:path';
import {
  AppError,
  readTar,
  type SafeDir,
  type SafeStat,
  type TarItem,
  tarEnd,
  tarHeader,
  tarPadding,
} from '#base';
import { taskDirName } from '#model';

/**
 * Maximum number of files, directories and links in an ephemeral disk that is migrated. A disk with more is not
 * migrated.
 */
const maxDiskEntries = 1_000_000;
/** Size in bytes of the chunks in which a file is read. */
const chunkBytes = 64 * 1024;
/** The directories of an ephemeral disk as a task in a container sees them. */
const containerDiskPaths = ['/alloc/data', '/local'];

/**
 * Returns the paths of an ephemeral disk relative to the allocation directory: the shared data and each task's `local`.
 */
export function diskPaths(taskNames: readonly string[]): readonly string[] {
  return ['alloc/data', ...taskNames.map((name) => `${taskDirName(name)}/local`)];
}

/** Streams an allocation's ephemeral disk as a tar archive. Devices, sockets and pipes are skipped. */
export async function* packDisk(dir: SafeDir, taskNames: readonly string[]): AsyncGenerator<Buffer> {
  const count = { entries: 0 };
  for (const path of diskPaths(taskNames)) {
    const found = await dir.stat(path).catch(() => undefined);
    if (found?.kind === 'directory') yield* packEntry(dir, path, found, count);
  }
  yield tarEnd;
}

async function* packEntry(
  dir: SafeDir,
  path: string,
  found: SafeStat,
  count: { entries: number },
): AsyncGenerator<Buffer> {
  const { kind, mode, uid, gid, modifiedMs } = found;
  if (kind !== 'file' && kind !== 'directory' && kind !== 'symlink') return;
  checkCount(count);
  const entry = { path, kind, mode, uid, gid, modifiedMs, sizeBytes: 0, target: '' };
  if (kind === 'file') yield* packFile(dir, path, entry);
  else if (kind === 'symlink') yield tarHeader({ ...entry, target: await dir.readlink(path) });
  else {
    yield tarHeader(entry);
    for (const child of await dir.list(path)) yield* packEntry(dir, `${path}/${child.name}`, child, count);
  }
}

async function* packFile(
  dir: SafeDir,
  path: string,
  entry: Parameters<typeof tarHeader>[0],
): AsyncGenerator<Buffer> {
  await using file = await dir.openRead(path);
  const { size } = await file.stat();
  yield tarHeader({ ...entry, sizeBytes: size });
  for (let left = size; left > 0; ) {
    const chunk = Buffer.allocUnsafe(Math.min(chunkBytes, left));
    const { bytesRead } = await file.read(chunk, 0, chunk.length, null);
    // If the file shrank meanwhile, pad it to the size in the header.
    const length = bytesRead > 0 ? bytesRead : chunk.fill(0).length;
    yield chunk.subarray(0, length);
    left -= length;
  }
  yield tarPadding(size);
}

/** Where and how an ephemeral disk archive is extracted. */
export interface DiskTarget {
  readonly dir: SafeDir;
  readonly taskNames: readonly string[];
  /** Whether to preserve file owners, which requires root. */
  readonly keepOwners: boolean;
  /** Defaults to `maxDiskEntries`. */
  readonly maxEntries?: number;
  /** Called with the path of each symbolic link that is left out because it leads outside the disk. */
  readonly onSkippedLink?: ((path: string) => void) | undefined;
}

/**
 * Extracts an ephemeral disk archive and returns the total size of its files in bytes. The sending node may be
 * compromised, so only what `packDisk` produces is accepted: the disk's directories, links that stay inside them, and
 * ordinary permissions.
 */
export async function unpackDisk(source: AsyncIterable<Uint8Array>, target: DiskTarget): Promise<number> {
  const { dir, taskNames, keepOwners } = target;
  const tops = diskPaths(taskNames);
  const count = { entries: 0 };
  // Attributes are applied last, because a directory's mode may lock out its own owner.
  const directories: { readonly path: string; readonly attributes: Attributes }[] = [];
  let bytes = 0;
  for await (const item of readTar(source)) {
    checkCount(count, target.maxEntries);
    if (!isInAny(tops, item.path))
      throw new AppError('denied', `${JSON.stringify(item.path)} does not belong to an ephemeral disk`);
    const attributes: Attributes = {
      mode: item.mode & 0o777,
      ...(keepOwners ? { owner: { uid: item.uid, gid: item.gid } } : {}),
    };
    if (item.kind === 'file') bytes += await unpackFile(dir, item, attributes);
    else if (item.kind === 'symlink') {
      if (leadsIntoDisk(tops, item)) await dir.symlink(item.target, item.path);
      else target.onSkippedLink?.(item.path);
    } else {
      await dir.mkdir(item.path, { recursive: true, mode: 0o700 });
      directories.push({ path: item.path, attributes });
    }
  }
  for (const { path, attributes } of directories.reverse()) await dir.setAttributes(path, attributes);
  return bytes;
}

interface Attributes {
  readonly mode: number;
  readonly owner?: { readonly uid: number; readonly gid: number };
}

async function unpackFile(dir: SafeDir, item: TarItem, attributes: Attributes): Promise<number> {
  await using file = await dir.openWrite(item.path, { how: 'exclusive', ...attributes });
  for await (const chunk of item.content) await file.writeFile(chunk);
  const seconds = item.modifiedMs / 1000;
  await file.utimes(seconds, seconds);
  return item.sizeBytes;
}

function leadsIntoDisk(tops: readonly string[], { path, target }: TarItem): boolean {
  // The disk's own directories are mounted into tasks, so a link must not replace them.
  if (tops.includes(posix.join(path, '.'))) return false;
  return target.startsWith('/')
    ? isInAny(containerDiskPaths, posix.normalize(target))
    : isInAny(tops, posix.join(posix.dirname(path), target));
}

function isInAny(directories: readonly string[], path: string): boolean {
  return directories.some((directory) => path === directory || path.startsWith(`${directory}/`));
}

function checkCount(count: { entries: number }, maxEntries = maxDiskEntries): void {
  count.entries += 1;
  if (count.entries > maxEntries)
    throw new AppError('limit', `an ephemeral disk of more than ${maxEntries} entries cannot be migrated`);
}
