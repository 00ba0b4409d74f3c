// SPDX-License-Identifier: MPL-2.0
// A fixed-size time series of usage samples.

import { IntervalRing, type RingSize } from './interval-ring.ts';

/** One measurement of CPU in MHz and memory in bytes, with the task restarts since the previous one. */
export interface UsageSample {
  readonly cpu: number;
  readonly memory: number;
  readonly restarts: number;
}

/** The usage samples of one interval: average CPU, peak memory and total restarts. `time` is its start in Unix seconds. */
export interface UsageBucket extends UsageSample {
  readonly time: number;
  readonly samples: number;
}

/** Downsamples usage into equal intervals. Each has its number of samples, CPU sum, peak memory in KiB, and restarts. */
export class UsageRing extends IntervalRing {
  constructor(size: RingSize, saved = '') {
    super(size, 4, saved);
  }

  add(nowSeconds: number, { cpu, memory, restarts }: UsageSample): void {
    const row = this.current(nowSeconds);
    const [samples = 0, cpuSum = 0, kibibytes = 0, before = 0] = row;
    row.set([
      samples + 1,
      Math.round(cpuSum + cpu),
      Math.max(kibibytes, Math.ceil(memory / 1024)),
      before + restarts,
    ]);
  }

  /** Returns the intervals up to now that have samples, oldest first. */
  buckets(nowSeconds: number): UsageBucket[] {
    return Array.from(
      this.rows(nowSeconds),
      ([time, [samples = 0, cpuSum = 0, kibibytes = 0, restarts = 0]]) => ({
        time,
        samples,
        cpu: cpuSum / samples,
        memory: kibibytes * 1024,
        restarts,
      }),
    );
  }
}
