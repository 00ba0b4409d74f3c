// SPDX-License-Identifier: MPL-2.0
// Keeps restores, moves and rehearsals from filling the disk on which they stage their data.

import { backupError, type VolumeStore } from '#backup';
import { type Clock, diskReserves } from '#base';
import { sizeText } from '#runtime';
import type { Session } from './session.ts';

/** Interval in milliseconds at which the free space is checked. */
const watchMs = 100;

interface SpaceDependencies {
  readonly clock: Clock;
  readonly store: VolumeStore;
}

/** Cancels an order as soon as `check` throws, until the result is disposed. */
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

/** Runs work that stages data, and cancels its order just before the disk is full. */
export async function unlessDiskFills<T>(
  session: Session,
  { clock, store }: SpaceDependencies,
  work: () => Promise<T>,
): Promise<T> {
  const before = await store.diskUsage();
  // A small volume can still be restored on a disk that is already below its reserve.
  const floorBytes = Math.min(diskReserves(before.size).restores, before.available / 2);
  using _watch = watchSpace(session, clock, async () => {
    if ((await store.diskUsage()).available < floorBytes)
      throw backupError(
        'disk-full',
        'the data does not fit on the disk of its host_volumes_dir: free space there, or choose another node',
      );
  });
  return await work();
}

/** Says why so many bytes may not fit, or returns ''. Sparse files and compression can make them fit anyway. */
export async function spaceProblem(store: VolumeStore, bytes: number): Promise<string> {
  const { size, available } = await store.diskUsage();
  if (available - bytes >= diskReserves(size).allocations) return '';
  return `it needs about ${sizeText(bytes)}, and the disk of its host_volumes_dir has ${sizeText(available)} free`;
}
