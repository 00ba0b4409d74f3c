// SPDX-License-Identifier: MPL-2.0
// Merges the results of a search in task logs, on a node and across nodes.

import type { JobLogLine } from '@serai/api';

/** Maximum number of lines that one search in a job's logs returns. */
export const maxLogSearchLines = 5_000;
/** Maximum number of characters of log text that one search in a job's logs returns. Older lines are left out. */
const maxLogSearchChars = 1_000_000;

/** Keeps the newest of the log lines that are added to it, within the limits of a log search. */
export class NewestLogLines {
  readonly #limit: number;
  /** Oldest first. */
  lines: readonly JobLogLine[] = [];
  /** Whether lines were left out. */
  isTruncated = false;

  constructor(limit: number) {
    this.#limit = Math.min(limit, maxLogSearchLines);
  }

  /** Adds lines, oldest first. They go before known lines of the same time, since logs are read backward. */
  add(lines: readonly JobLogLine[]): void {
    const all = [...lines, ...this.lines].sort((a, b) => (a.Time < b.Time ? -1 : a.Time > b.Time ? 1 : 0));
    let chars = 0;
    const lastLeftOut = all.findLastIndex(({ Text }, at) => {
      chars += Text.length;
      return chars > maxLogSearchChars || all.length - at > this.#limit;
    });
    this.lines = all.slice(lastLeftOut + 1);
    this.isTruncated ||= lastLeftOut >= 0;
  }
}
