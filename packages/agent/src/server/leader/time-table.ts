// SPDX-License-Identifier: MPL-2.0
// Maps times to state indexes, for garbage collection. It lives in memory and is rebuilt from stored objects on restart.

/** A state index and a time at which it was current, in Unix milliseconds. */
export interface IndexAtTime {
  readonly index: number;
  readonly timeMs: number;
}

/** Finest resolution of the garbage collector's time table, in milliseconds. */
const minGranularityMs = 60_000;
/**
 * Longest gap between writes that counts toward an object's age when the time table is rebuilt, in milliseconds. A longer
 * gap may be a clock jump, so objects are treated as younger.
 */
const maxQuietMs = 30 * 60_000;
/** Maximum number of time table entries. Longer thresholds get a coarser resolution. */
const maxEntries = 4_096;

/** Records which state index was current at what time, to convert an age threshold into an index. */
export class TimeTable {
  readonly #keptMs: number;
  readonly #granularityMs: number;
  /** ascending by time and index */
  #entries: IndexAtTime[] = [];

  /** `keptMs` is how far back lookups can go. */
  constructor(keptMs: number) {
    this.#granularityMs = Math.max(minGranularityMs, Math.ceil(keptMs / maxEntries));
    // Keep a margin, so that an entry before the oldest queried time remains.
    this.#keptMs = keptMs + 2 * this.#granularityMs;
  }

  get size(): number {
    return this.#entries.length;
  }

  /** Records the state's index at this time. */
  record(index: number, timeMs: number): void {
    const last = this.#entries.at(-1);
    if (last && (timeMs - last.timeMs < this.#granularityMs || index < last.index)) return;
    this.#entries.push({ index, timeMs });
    // Keep the newest expired entry, which covers the time until the next one.
    const oldest = this.#entries.findIndex((entry) => timeMs - entry.timeMs <= this.#keptMs);
    if (oldest > 1) this.#entries = this.#entries.slice(oldest - 1);
  }

  /** Rebuilds the table from index and time pairs in any order. */
  restore(known: Iterable<IndexAtTime>, nowMs: number): void {
    const sorted = [...known]
      .filter(({ timeMs }) => timeMs > 0 && timeMs <= nowMs)
      .sort((a, b) => a.timeMs - b.timeMs);
    this.#entries = [];
    // Times are taken before the commit, so an earlier time may have a larger index. The smaller index is safe.
    let smallest = Number.POSITIVE_INFINITY;
    const safe: IndexAtTime[] = [];
    for (const { index, timeMs } of sorted.reverse()) {
      smallest = Math.min(smallest, index);
      safe.push({ index: smallest, timeMs });
    }
    // The entries are now ordered newest first.
    let laterMs = nowMs;
    let atMs = nowMs;
    const plausible = safe.map(({ index, timeMs }) => {
      atMs -= Math.min(laterMs - timeMs, maxQuietMs);
      laterMs = timeMs;
      return { index, timeMs: atMs };
    });
    for (const { index, timeMs } of plausible.reverse()) this.record(index, timeMs);
  }

  /** Newest recorded index that was current at or before this time; 0 when that is not known. */
  indexAt(timeMs: number): number {
    return this.#entries.findLast((entry) => entry.timeMs <= timeMs)?.index ?? 0;
  }
}
