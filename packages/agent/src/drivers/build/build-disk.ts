// SPDX-License-Identifier: MPL-2.0
// The disk of a namespace's builds: a file of fixed size with its own file system. It holds the cache, the context, all
// temporary files and the finished image, so nothing that a build writes is outside its limit.

import { mkdir, readdir, readFile, rename, rm, rmdir, stat, statfs, utimes } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { AppError, type MountPoint, mustRunProgram, parseMountInfo, runProgram } from '#base';

/** Minimum number of bytes that a new build disk leaves free on the node. Otherwise, the build waits. */
const buildDiskReserveLimit = 1024 * 1024 * 1024;
/** Maximum age in milliseconds of an unused build cache. An older one is deleted. */
const maxBuildCacheAgeMs = 14 * 86_400_000;
/** The share of a disk that must be free when a build starts. Otherwise, its cache is emptied. */
const minFreeShare = 0.25;

/** A disk has this name while it is mounted, so that one that a crash has left behind is never used again. */
const inUse = (file: string): string => `${file}.in-use`;

/** A namespace's disk, and where a build mounts it. */
export interface BuildDisk {
  readonly file: string;
  readonly mountPoint: string;
}

async function mount({ file, mountPoint }: BuildDisk): Promise<void> {
  await mkdir(mountPoint, { recursive: true, mode: 0o711 });
  await mustRunProgram('mount', [
    '-t',
    'ext4',
    '-o',
    'loop,nodev,noatime,noinit_itable',
    inUse(file),
    mountPoint,
  ]);
}

/** Mounts the disk of earlier builds, and deletes their `root`. False if it is missing, damaged, nearly full or resized. */
async function mountCache(disk: BuildDisk, bytes: number): Promise<boolean> {
  try {
    if ((await stat(disk.file)).size !== bytes) return false;
    await rename(disk.file, inUse(disk.file));
    await mount(disk);
    const { bavail, blocks, ffree, files } = await statfs(disk.mountPoint);
    if (Math.min(bavail / blocks, ffree / files) < minFreeShare) return false;
    await mustRunProgram('rm', ['-rf', '--one-file-system', join(disk.mountPoint, 'root')]);
    return true;
  } catch {
    return false;
  }
}

/** Mounts a namespace's disk, and returns whether it has the cache of earlier builds. The caller holds its lock. */
export async function mountDisk(
  disk: BuildDisk,
  { bytes, isEmptied }: { bytes: number; isEmptied: boolean },
): Promise<boolean> {
  const { file, mountPoint } = disk;
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  if (!isEmptied && (await mountCache(disk, bytes))) return true;
  await unmountDisk(mountPoint);
  for (const each of [file, inUse(file)]) await rm(each, { force: true });
  const { bavail, bsize } = await statfs(dirname(file));
  if (bavail * bsize < bytes + buildDiskReserveLimit)
    throw new AppError(
      'unavailable',
      `${dirname(file)} lacks space for a build: free some, or lower disk_mb in plugin "build"`,
    );
  await mustRunProgram('fallocate', ['--length', String(bytes), inUse(file)]);
  // A disk is discarded after a crash, so it needs no journal.
  await mustRunProgram('mkfs.ext4', [
    '-q',
    '-m0',
    '-i8192',
    '-O',
    '^has_journal',
    '-E',
    'nodiscard',
    inUse(file),
  ]);
  await mount(disk);
  return false;
}

/** Returns all paths at which the disk at `mountPoint` is mounted, last first, or none if no disk is mounted there. Pure. */
export function pathsOfDisk(mounts: readonly MountPoint[], mountPoint: string): string[] {
  const device = mounts.findLast((each) => each.mountPoint === mountPoint)?.source ?? '';
  if (!/^\/dev\/loop\d+$/.test(device)) return [];
  return mounts.flatMap((each) => (each.source === device ? [each.mountPoint] : [])).reverse();
}

/** Unmounts a disk from everywhere. Returns whether it was mounted, and has been written out. */
export async function unmountDisk(mountPoint: string): Promise<boolean> {
  const paths = pathsOfDisk(parseMountInfo(await readFile('/proc/self/mountinfo', 'utf8')), mountPoint);
  const results = [];
  if (paths.length > 0) results.push(await runProgram('sync', ['--file-system', mountPoint]));
  for (const path of paths) results.push(await runProgram('umount', ['--lazy', path]));
  await rmdir(mountPoint).catch(() => {});
  return paths.length > 0 && results.every(({ exitCode }) => exitCode === 0);
}

/** Unmounts a disk, and keeps it for the next build unless it has failed. */
export async function releaseDisk({ file, mountPoint }: BuildDisk, nowMs: number): Promise<void> {
  if (!(await unmountDisk(mountPoint))) return await rm(inUse(file), { force: true });
  await utimes(inUse(file), nowMs / 1000, nowMs / 1000);
  await rename(inUse(file), file);
}

/** Deletes the disks that no build has used for a long time, such as those of deleted namespaces. */
export async function removeOldDisks(directory: string, nowMs: number): Promise<void> {
  for (const name of await readdir(directory).catch(() => [])) {
    const stats = await stat(join(directory, name)).catch(() => undefined);
    if (stats && nowMs - stats.mtimeMs > maxBuildCacheAgeMs) await rm(join(directory, name), { force: true });
  }
}
