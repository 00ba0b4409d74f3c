// SPDX-License-Identifier: MPL-2.0
// Decides which logs of garbage-collected allocations a node keeps. Pure.

import type { LogStream } from './stream-files.ts';

/** The limits of the logs that a client keeps after their allocations were garbage collected. */
export interface LogRetentionOptions {
  readonly maxAgeMs: number;
  readonly maxSizeBytes: number;
  readonly maxNamespaceSizeBytes: number;
}

/** The retained logs of one allocation, as far as their limits are concerned. */
export interface RetainedSize {
  readonly namespace: string;
  /** The time of the last output. */
  readonly endedMs: number;
  readonly bytes: number;
}

/** Returns the total size in bytes of retained logs. */
export const retainedBytesOf = (all: readonly RetainedSize[]): number =>
  all.reduce((sum, { bytes }) => sum + bytes, 0);

/**
 * Returns the retained logs to delete: expired ones, the oldest of each namespace over its limit, and then, while the
 * node is over its limit, the oldest of the namespace that uses the most.
 */
export function planLogRemoval<T extends RetainedSize>(
  all: readonly T[],
  limits: LogRetentionOptions,
  nowMs: number,
): { readonly logs: T; readonly reason: 'age' | 'namespace_size' | 'size' }[] {
  const removed: ReturnType<typeof planLogRemoval<T>> = [];
  const newestFirst = all.toSorted((a, b) => b.endedMs - a.endedMs);
  const shares = [...Map.groupBy(newestFirst, ({ namespace }) => namespace).values()].map((kept) => ({
    kept,
    bytes: retainedBytesOf(kept),
  }));
  const removeOldest = (share: (typeof shares)[number], reason: 'age' | 'namespace_size' | 'size'): void => {
    const logs = share.kept.pop();
    share.bytes -= logs?.bytes ?? share.bytes;
    if (logs) removed.push({ logs, reason });
  };
  for (const share of shares) {
    while (nowMs - (share.kept.at(-1)?.endedMs ?? nowMs) > limits.maxAgeMs) removeOldest(share, 'age');
    while (share.bytes > limits.maxNamespaceSizeBytes) removeOldest(share, 'namespace_size');
  }
  while (shares.reduce((sum, { bytes }) => sum + bytes, 0) > Math.max(0, limits.maxSizeBytes))
    removeOldest(
      shares.reduce((a, b) => (b.bytes > a.bytes ? b : a)),
      'size',
    );
  return removed;
}

/** Returns the size in bytes of a task's log stream. */
export const streamBytesOf = ({ files }: LogStream): number =>
  files.reduce((sum, { start, end }) => sum + end - start, 0);

/** Cuts log streams down to their newest bytes. They share the budget equally, so a noisy one does not displace others. */
export function newestOutput(streams: readonly LogStream[], budgetBytes: number): LogStream[] {
  let left = budgetBytes;
  return streams
    .toSorted((a, b) => streamBytesOf(a) - streamBytesOf(b))
    .map((stream, at) => {
      let share = Math.floor(left / (streams.length - at));
      const files = stream.files.toReversed().flatMap((file) => {
        const bytes = Math.min(share, file.end);
        share -= bytes;
        left -= bytes;
        return bytes > 0 ? [{ ...file, start: file.end - bytes }] : [];
      });
      return { ...stream, files: files.reverse() };
    })
    .filter(({ files }) => files.length > 0);
}
