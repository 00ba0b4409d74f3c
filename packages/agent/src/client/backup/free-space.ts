// SPDX-License-Identifier: MPL-2.0
// Keeps restores, moves and rehearsals from filling the disk on which they stage their data.

import { statfs } from 'node:fs/promises';
import { backupError, type Restic, type VolumeStore } from '#backup';
import { type Clock, diskReserves, type FileSystemUsage, fileSystemUsage } from '#base';
import { sizeText } from '#runtime';
import { repositoryOf, type Session } from './session.ts';

/** How errors name the directory in which data is staged. */
const staging = 'its host_volumes_dir';
/** Interval in milliseconds at which the free space is checked. */
const watchMs = 100;
/** The types of Btrfs, ZFS and bcachefs, on which data can take less space than its size. */
const compressingFileSystems = [0x9123683e, 0x2fc12fc1, 0xca451a4e];

const diskFull = (disk: string, sizes = ''): Error =>
  backupError(
    'disk-full',
    `the data does not fit on the disk of ${disk}${sizes}: free space there, or choose another node`,
  );

interface SpaceDependencies {
  readonly clock: Clock;
  readonly store: Pick<VolumeStore, 'diskUsage'>;
}

/** Returns which space a transfer may use. Once tasks have filled a disk, only root's reserve is left to restore into. */
const usableSpace = ({ size, available }: FileSystemUsage): 'free' | 'available' =>
  process.getuid?.() === 0 && available < diskReserves(size).restores ? 'free' : 'available';

/** Returns the bytes that a transfer must leave free. A small volume still fits on a disk below its reserve. */
const minFreeBytes = (disk: FileSystemUsage): number =>
  Math.min(diskReserves(disk.size).restores, disk[usableSpace(disk)] / 2);

/** Cancels the leader's request as soon as `check` throws, until the result is disposed. */
export function watchSpace({ cancel }: Session, clock: Clock, check: () => Promise<void>): Disposable {
  let isWatching = true;
  const timer = clock.every(watchMs, () => {
    check().catch((error: unknown) => isWatching && cancel(error));
  });
  return {
    [Symbol.dispose]: () => {
      isWatching = false;
      timer.cancel();
    },
  };
}

/** Runs work that stages data, and cancels the leader's request just before the disk is full. */
export async function unlessDiskFills<T>(
  session: Session,
  { clock, store }: SpaceDependencies,
  work: () => Promise<T>,
  disk = staging,
): Promise<T> {
  const before = await store.diskUsage();
  const space = usableSpace(before);
  const floorBytes = minFreeBytes(before);
  using _watch = watchSpace(session, clock, async () => {
    if ((await store.diskUsage())[space] < floorBytes) throw diskFull(disk);
  });
  return await work();
}

/** Whether `bytes` can fit into a directory. */
async function mayFit(directory: string, bytes: number): Promise<boolean> {
  const disk = await fileSystemUsage(directory);
  const usableBytes = disk[usableSpace(disk)] - minFreeBytes(disk);
  return bytes <= usableBytes || compressingFileSystems.includes((await statfs(directory)).type);
}

/** Refuses data of a known size that can't fit into a directory, before any of it is written. */
export async function requireSpace(directory: string, bytes: number, disk = staging): Promise<void> {
  if (await mayFit(directory, bytes)) return;
  const { available } = await fileSystemUsage(directory);
  throw diskFull(disk, ` (${sizeText(bytes)}, with ${sizeText(available)} free)`);
}

/** Refuses a backup that can't fit into a directory. restic allocates a whole file at once, faster than any watch. */
export async function requireSpaceForBackup(
  { order, volume, signal }: Session,
  restic: Restic,
  directory: string,
): Promise<void> {
  if (await mayFit(directory, order.Bytes ?? 0)) return;
  await requireSpace(
    directory,
    await restic.distinctBytes(repositoryOf(order, volume), order.Backup, signal),
  );
}

/** Returns why `bytes` may not fit on the staging disk, or ''. Sparse files and compression can make them fit. */
export async function spaceProblem(store: VolumeStore, bytes: number): Promise<string> {
  const { size, available } = await store.diskUsage();
  if (available - bytes >= diskReserves(size).allocations) return '';
  return `it needs about ${sizeText(bytes)}, and the disk of its host_volumes_dir has ${sizeText(available)} free`;
}
