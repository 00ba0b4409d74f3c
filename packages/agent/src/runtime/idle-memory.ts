// SPDX-License-Identifier: MPL-2.0
// Returns memory to the system after a busy period. V8 shrinks its heap only after a collection, which an idle process never
// triggers, and glibc keeps free pages between live allocations until it is asked.

import { flushCompileCache } from 'node:module';
import { getHeapStatistics } from 'node:v8';
import type { Clock, Timer } from '#base';
import { loadAllocator } from './allocator.ts';

/** Interval between load samples, in milliseconds. */
const pollMs = 5_000;
/** The agent is idle while it uses less than this fraction of one CPU. */
const idleCpuFraction = 0.1;
/**
 * Maximum heap size in bytes at which an idle agent forces a garbage collection, which takes about 200 ms at this size.
 * Larger heaps are left to V8.
 */
const maxCollected = 128 * 2 ** 20;
/** Number of samples between two trims of a busy agent. */
const samplesPerTrim = 6;
/** The idle samples at which garbage is collected. Caches and unused code take minutes to expire. */
const collectAtSamples: ReadonlySet<number> = new Set([1, 4, 12, 26, 60]);

/** The clock for idle memory release, and replacements for the process functions in tests. */
interface IdleMemoryDependencies {
  readonly clock: Pick<Clock, 'every' | 'monotonicMs'>;
  /** Returns the CPU time used by this process, in milliseconds. */
  readonly cpuMs?: () => number;
  readonly heapBytes?: () => number;
  readonly collect?: () => Promise<void>;
  readonly trim?: (() => void) | undefined;
}

/** Starts returning memory to the system whenever the agent is idle, until the returned timer is canceled. */
export function releaseMemoryWhenIdle({
  clock,
  cpuMs = usedMs,
  heapBytes = () => getHeapStatistics().used_heap_size,
  collect = releaseCodeAndGarbage,
  trim = loadAllocator().trim,
}: IdleMemoryDependencies): Timer {
  let samples = 0;
  /** Consecutive idle samples. */
  let idleSamples = 0;
  let since = { atMs: clock.monotonicMs(), cpuMs: cpuMs() };
  const sample = (): void => {
    const isIdle = cpuMs() - since.cpuMs < idleCpuFraction * (clock.monotonicMs() - since.atMs);
    idleSamples = isIdle ? idleSamples + 1 : 0;
    const collects = collectAtSamples.has(idleSamples) && heapBytes() <= maxCollected;
    const finish = (): void => {
      if (collects || samples % samplesPerTrim === 0) trim?.();
      // Measured afterwards, so that the collection does not count as load.
      since = { atMs: clock.monotonicMs(), cpuMs: cpuMs() };
    };
    samples += 1;
    // A Node built without the inspector cannot collect on request; trimming still helps.
    if (collects) collect().then(finish, finish);
    else finish();
  };
  return clock.every(pollMs, sample, { unref: true });
}

function usedMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** Node keeps a copy of the compile cache, about 5 MB, until it has saved it. By itself, it does that only at exit. */
function releaseCodeAndGarbage(): Promise<void> {
  flushCompileCache();
  return collectGarbage();
}

/** Runs a full V8 garbage collection of this process's heap through the inspector protocol. No port is opened. */
export async function collectGarbage(): Promise<void> {
  const { Session } = process.getBuiltinModule('node:inspector/promises');
  const session = new Session();
  session.connect();
  try {
    await session.post('HeapProfiler.collectGarbage');
  } finally {
    session.disconnect();
  }
}
