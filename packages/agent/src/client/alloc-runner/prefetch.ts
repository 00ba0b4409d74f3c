// SPDX-License-Identifier: MPL-2.0
// Pulls a replacement allocation's images while the allocation that it replaces still runs.

import type { Clock } from '#base';

/**
 * Maximum time in milliseconds that an updated allocation keeps running while its replacement on the same node pulls
 * images. After it, the allocation stops anyway.
 */
const maxPrefetchMs = 300_000;

interface PrefetchOptions {
  readonly clock: Clock;
  readonly signals: readonly AbortSignal[];
  /** Called once the pulls have ended, or as soon as they are canceled or late. */
  readonly onEnd: () => void;
}

/** Pulls the images of tasks ahead of their start. A failed pull is repeated and reported when the task starts. */
export async function prefetchImages(
  tasks: readonly { prefetch(signal: AbortSignal): Promise<unknown> }[],
  { clock, signals, onEnd }: PrefetchOptions,
): Promise<void> {
  const late = new AbortController();
  const timer = clock.after(maxPrefetchMs, () => late.abort());
  const end = AbortSignal.any([...signals, late.signal]);
  end.addEventListener('abort', () => onEnd(), { once: true });
  await Promise.allSettled(tasks.map((task) => task.prefetch(end)));
  timer.cancel();
  onEnd();
}
