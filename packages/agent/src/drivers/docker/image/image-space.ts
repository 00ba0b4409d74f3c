// SPDX-License-Identifier: MPL-2.0
// Keeps the load of an image from filling the daemon's disk.

import { AppError, diskReserves, fileSystemUsage } from '#base';
import { dataRootOf } from '../engine/data-root.ts';
import type { EngineClient } from '../engine/engine-client.ts';

const mib = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`;

/** Throws if `bytes` don't fit on the Docker daemon's disk with a reserve. Passes if the agent can't see that disk. */
export async function requireImageSpace(engine: EngineClient, bytes: number, what: string): Promise<void> {
  if (bytes === 0) return;
  const root = await dataRootOf(engine);
  const disk = root && (await fileSystemUsage(root).catch(() => undefined));
  if (!disk || bytes <= disk.available - Math.min(diskReserves(disk.size).restores, disk.available / 2))
    return;
  throw new AppError(
    'unavailable',
    `${what} needs at least ${mib(bytes)}, and the disk of ${root} has ${mib(disk.available)} free: free space there`,
  );
}
