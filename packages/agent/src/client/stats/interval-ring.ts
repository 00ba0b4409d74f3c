// SPDX-License-Identifier: MPL-2.0
// A fixed-size time series with one row of whole numbers per interval.

/** The length of a ring's intervals, and how many it keeps. */
export interface RingSize {
  readonly stepSeconds: number;
  readonly points: number;
}

/** Keeps a row of numbers for each of the latest intervals. It never grows: each new interval replaces the oldest. */
export class IntervalRing {
  readonly #size: RingSize;
  /** A row is stored as its interval's start time, followed by its fields. */
  readonly #width: number;
  readonly #data: Uint32Array;

  /** `saved` is the result of `encode`. It is ignored if the ring had another size. */
  constructor(size: RingSize, fields: number, saved = '') {
    this.#size = size;
    this.#width = fields + 1;
    this.#data = new Uint32Array(size.points * this.#width);
    const bytes = Buffer.from(saved, 'base64');
    if (bytes.length === this.#data.byteLength) bytes.copy(Buffer.from(this.#data.buffer));
  }

  /** Returns the current interval's fields, for the caller to change. They start at zero. */
  current(nowSeconds: number): Uint32Array {
    const { stepSeconds, points } = this.#size;
    const slot = Math.floor(nowSeconds / stepSeconds);
    const at = (slot % points) * this.#width;
    const time = slot * stepSeconds;
    if (this.#data[at] !== time) this.#data.fill(0, at, at + this.#width).set([time], at);
    return this.#data.subarray(at + 1, at + this.#width);
  }

  /** Yields the start time and the fields of each interval up to now whose first field is not zero, oldest first. */
  *rows(nowSeconds: number): Generator<readonly [time: number, fields: Uint32Array]> {
    const { stepSeconds, points } = this.#size;
    const last = Math.floor(nowSeconds / stepSeconds);
    for (let slot = Math.max(0, last - points + 1); slot <= last; slot++) {
      const at = (slot % points) * this.#width;
      if (this.#data[at] === slot * stepSeconds && this.#data[at + 1] !== 0)
        yield [slot * stepSeconds, this.#data.subarray(at + 1, at + this.#width)];
    }
  }

  encode(): string {
    return Buffer.from(this.#data.buffer).toString('base64');
  }
}
