// SPDX-License-Identifier: MPL-2.0
// Gives memory back after a busy time. V8 does that in small steps, but only after a collection, which one that rests never
// needs, and if it is told that memory counts more than speed. glibc keeps what is free between other things until it is asked.

import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Clock, Timer } from '#base';
import { loadAllocator } from './allocator.ts';

/** Between two looks at what the agent does, in milliseconds. */
const lookMs = 5_000;
/** An agent that needs less than this part of a processor rests. */
const restingPart = 0.1;
/** Bytes of heap that are looked through within some 200 ms. Where there is more, collections come by themselves. */
const maxCollected = 128 * 2 ** 20;
/** Looks between two times that a busy agent gives back what is free. */
const looksPerTrim = 6;
/** Looks into a rest at which garbage is collected: what was kept for latecomers goes within minutes, and code that is not used. */
const collectingLooks: ReadonlySet<number> = new Set([1, 4, 12, 26, 60]);

export interface MemoryAtRestDependencies {
  readonly clock: Pick<Clock, 'every' | 'monotonicMs'>;
  /** processor time of this process so far, in milliseconds */
  readonly cpuMs?: () => number;
  readonly heapBytes?: () => number;
  readonly setFlag?: (flag: string) => void;
  readonly collect?: () => void;
  readonly trim?: (() => void) | undefined;
}

/** Until the timer that it returns is cancelled. */
export function giveMemoryBackAtRest({
  clock,
  cpuMs = usedMs,
  heapBytes = () => getHeapStatistics().used_heap_size,
  setFlag = setFlagsFromString,
  collect = collectAll,
  trim = loadAllocator().trim,
}: MemoryAtRestDependencies): Timer {
  let looks = 0;
  /** in a row */
  let restingLooks = 0;
  let since = { atMs: clock.monotonicMs(), cpuMs: cpuMs() };
  const look = (): void => {
    const rests = cpuMs() - since.cpuMs < restingPart * (clock.monotonicMs() - since.atMs);
    if (rests !== restingLooks > 0) setFlag(rests ? '--optimize-for-size' : '--no-optimize-for-size');
    restingLooks = rests ? restingLooks + 1 : 0;
    const collects = collectingLooks.has(restingLooks) && heapBytes() <= maxCollected;
    if (collects) collect();
    if (++looks % looksPerTrim === 0 || collects) trim?.();
    // Only now: collecting is no work of the agent's.
    since = { atMs: clock.monotonicMs(), cpuMs: cpuMs() };
  };
  return clock.every(lookMs, look, { unref: true });
}

function usedMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

function collectAll(): void {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as (how: { type: 'major'; flavor: 'last-resort' }) => void;
  // Any other kind keeps the pages that it has emptied.
  collect({ type: 'major', flavor: 'last-resort' });
}
