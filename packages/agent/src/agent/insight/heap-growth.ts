// SPDX-License-Identifier: MPL-2.0
// Tells V8 how the heap grows: a small one sparingly, a large one in the way that costs the least time.

import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import type { Clock, Timer } from '#base';
import { loadAllocator } from './allocator.ts';

/** Between two looks at the heap, in milliseconds. */
const lookMs = 5_000;
/** A heap of more bytes is large: looking through it holds the agent up, and most of it is in no cache of the processor. */
const largeHeap = 192 * 2 ** 20;
/** By how many percent a heap may grow until its next collection. V8's own choice is up to 300. */
const growth = { small: 75, large: 200 } as const;

export interface HeapGrowthDependencies {
  readonly clock: Pick<Clock, 'every'>;
  readonly heapBytes?: () => number;
  readonly setFlag?: (flag: string) => void;
  readonly useBlocks?: () => unknown;
}

/** Until the timer that it returns is cancelled. */
export function steerHeapGrowth({
  clock,
  heapBytes = () => getHeapStatistics().used_heap_size,
  setFlag = setFlagsFromString,
  useBlocks = () => loadAllocator().useBlocks?.(),
}: HeapGrowthDependencies): Timer {
  let size: keyof typeof growth | undefined;
  const look = (): void => {
    const now = heapBytes() > largeHeap ? 'large' : 'small';
    if (now === size) return;
    size = now;
    setFlag(`--heap-growing-percent=${growth[size]}`);
    if (size === 'large') useBlocks();
  };
  return clock.every(lookMs, look, { unref: true });
}
