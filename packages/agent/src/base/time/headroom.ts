// SPDX-License-Identifier: MPL-2.0
// How often to check a resource that has no events, such as free disk space. Pure.

/** Shortest time between two checks of a resource, in milliseconds. */
export const shortestCheckMs = 1_000;
/** Longest time between two checks of a resource, in milliseconds. */
const longestCheckMs = 30_000;

/** The fastest plausible consumption of each resource, per second. */
const perSecond = { diskBytes: 2 * 1024 ** 3, inodes: 50_000, memoryBytes: 512 * 1024 ** 2 } as const;

/** Returns the milliseconds until the next check, given how much of each resource is left above its threshold. */
export function nextCheckMs(headroom: Partial<Record<keyof typeof perSecond, number>>): number {
  const { diskBytes = Infinity, inodes = Infinity, memoryBytes = Infinity } = headroom;
  const seconds = Math.min(
    diskBytes / perSecond.diskBytes,
    inodes / perSecond.inodes,
    memoryBytes / perSecond.memoryBytes,
  );
  return Math.min(longestCheckMs, Math.max(shortestCheckMs, Math.floor(seconds) * 1000));
}
