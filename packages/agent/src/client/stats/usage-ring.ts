// SPDX-License-Identifier: MPL-2.0
// A fixed-size time series of usage samples.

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

/** A bucket is stored as its start time, number of samples, CPU sum, peak memory in KiB, and restarts. */
const fields = 5;

/** Downsamples usage into equal intervals. It never grows: each new interval replaces the oldest. */
export class UsageRing {
  readonly #stepSeconds: number;
  readonly #points: number;
  readonly #data: Uint32Array;

  /** `saved` is the result of `encode`. It is ignored if the ring had another size. */
  constructor(
    { stepSeconds, points }: { readonly stepSeconds: number; readonly points: number },
    saved = '',
  ) {
    this.#stepSeconds = stepSeconds;
    this.#points = points;
    this.#data = new Uint32Array(points * fields);
    const bytes = Buffer.from(saved, 'base64');
    if (bytes.length === this.#data.byteLength) bytes.copy(Buffer.from(this.#data.buffer));
  }

  add(nowSeconds: number, { cpu, memory, restarts }: UsageSample): void {
    const slot = Math.floor(nowSeconds / this.#stepSeconds);
    const before = this.#bucketAt(slot);
    const samples = before?.samples ?? 0;
    this.#data.set(
      [
        slot * this.#stepSeconds,
        samples + 1,
        Math.round((before?.cpu ?? 0) * samples + cpu),
        Math.ceil(Math.max(before?.memory ?? 0, memory) / 1024),
        (before?.restarts ?? 0) + restarts,
      ],
      (slot % this.#points) * fields,
    );
  }

  /** Returns the intervals up to now that have samples, oldest first. */
  buckets(nowSeconds: number): UsageBucket[] {
    const last = Math.floor(nowSeconds / this.#stepSeconds);
    const found: UsageBucket[] = [];
    for (let slot = Math.max(0, last - this.#points + 1); slot <= last; slot++) {
      const bucket = this.#bucketAt(slot);
      if (bucket) found.push(bucket);
    }
    return found;
  }

  encode(): string {
    return Buffer.from(this.#data.buffer).toString('base64');
  }

  #bucketAt(slot: number): UsageBucket | undefined {
    const at = (slot % this.#points) * fields;
    const time = slot * this.#stepSeconds;
    const samples = this.#data[at + 1] ?? 0;
    if (this.#data[at] !== time || samples === 0) return undefined;
    const [cpuSum = 0, kibibytes = 0, restarts = 0] = this.#data.subarray(at + 2, at + fields);
    return { time, samples, cpu: cpuSum / samples, memory: kibibytes * 1024, restarts };
  }
}
