// SPDX-License-Identifier: MPL-2.0
// Decides which segments a server deletes, and when it warns that its disk can't hold the log. Pure.

import { type Condition, dayMs } from '#base';
import type { Segment, SegmentStart } from './segment.ts';

/** How much of the cluster's audit log a server keeps. */
export interface Retention {
  readonly periodMs: number;
  /** The size above which the oldest segments are deleted early. */
  readonly maxBytes: number;
}

/** The ID of the condition that a server raises if its disk can't hold the audit log. */
export const retentionCondition = 'audit-retention';

/** Growth is extrapolated from at least this many milliseconds, so that a busy first hour raises nothing. */
const shortestSampleMs = 7 * dayMs;
/** The part of its size limit above which the log gets attention, however slowly it has grown. */
const nearlyFull = 0.8;

const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`;

const sizeOf = (segments: readonly Segment[]): number => segments.reduce((sum, { size }) => sum + size, 0);

/** Returns the time up to which segments must be deleted, and why. Returns undefined if all can stay. */
export function dueToDrop(
  segments: readonly Segment[],
  { periodMs, maxBytes }: Retention,
  nowMs: number,
): SegmentStart['dropped'] | undefined {
  let size = sizeOf(segments);
  // Each deletion starts a new segment (log file), so a grace period lets expired ones be deleted in batches.
  const overdueMs = nowMs - periodMs - Math.min(shortestSampleMs, periodMs / 10);
  if (size <= maxBytes && segments.every(({ endMs }) => endMs >= overdueMs)) return undefined;

  let due: SegmentStart['dropped'] | undefined;
  for (const { endMs, size: own } of segments.toSorted((a, b) => a.endMs - b.endMs)) {
    const isExpired = endMs < nowMs - periodMs;
    // The last day stays, or a server with a tiny limit would delete what it is writing.
    if (!isExpired && (size <= maxBytes || endMs > nowMs - dayMs)) break;
    due = { until_ms: endMs, cause: isExpired ? 'retention' : 'space' };
    size -= own;
  }
  return due;
}

/** Returns the condition to raise if the log will outgrow its limit or its disk before its oldest events expire. */
export function retentionWarning(
  segments: readonly Segment[],
  { periodMs, maxBytes, freeBytes }: Retention & { readonly freeBytes: number },
  nowMs: number,
): Condition | undefined {
  const size = sizeOf(segments);
  const ageMs = nowMs - segments.reduce((oldest, { startMs }) => Math.min(oldest, startMs), nowMs);
  const needed = size * Math.max(1, periodMs / Math.max(ageMs, shortestSampleMs));
  if (needed <= Math.min(maxBytes, size + freeBytes) && size <= maxBytes * nearlyFull) return undefined;
  const days = Math.round(periodMs / dayMs);
  return {
    id: retentionCondition,
    what: `its disk may not hold ${days} days of the audit log, whose oldest events it deletes above ${mebibytes(maxBytes)}`,
    fix: `${days} days need about ${mebibytes(needed)}: enlarge the disk, raise audit.retention_bytes, or lower audit.retention`,
  };
}
