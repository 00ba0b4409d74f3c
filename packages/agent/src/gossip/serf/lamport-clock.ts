// SPDX-License-Identifier: MPL-2.0
// A Lamport clock, which orders messages without synchronized time.

/**
 * Maximum number of ticks that a received Lamport time may be ahead of the local clock. Later times are ignored,
 * because they would make all subsequent messages look old.
 */
const maxJump = 2 ** 32;
/** Upper bound of a Lamport time, which keeps it exact as a double. Times at or above it are ignored. */
const maxTime = 2 ** 52;

/** A Lamport clock that ignores implausibly large times from other members. */
export class LamportClock {
  #time = 1;

  get time(): number {
    return this.#time;
  }

  /** Whether a received time is close enough to the local one to be accepted. */
  isPlausible(time: number): boolean {
    return time <= this.#time + maxJump && time < maxTime;
  }

  /** Advances the clock past a received time. */
  witness(time: number): void {
    if (time >= this.#time && this.isPlausible(time)) this.#time = time + 1;
  }

  /** The time for a message of our own. */
  next(): number {
    const time = this.#time;
    this.#time += 1;
    return time;
  }
}
