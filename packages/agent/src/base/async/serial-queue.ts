// SPDX-License-Identifier: MPL-2.0
// Runs asynchronous work one call at a time.

const ignore = (): void => {};

/** Runs work in the order of its arrival. A failure rejects only its own call. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();

  run<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(work);
    // The queue must not keep the result, which may be large.
    this.#last = result.then(ignore, ignore);
    return result;
  }

  /** Resolves when the work that is queued now has ended. */
  settled(): Promise<unknown> {
    return this.#last;
  }
}
