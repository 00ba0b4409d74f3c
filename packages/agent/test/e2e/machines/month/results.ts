// SPDX-License-Identifier: MPL-2.0
// The table with which a run ends.

/** With fewer samples, the table shows only the longest time. */
const leastSamplesForMedian = 10;

const seconds = (ms: number | undefined): string => (ms === undefined ? '' : `${(ms / 1_000).toFixed(1)} s`);

export class Results {
  readonly #rows = new Map<string, (number | undefined)[]>();
  readonly #totals = new Map<string, number>();

  record(row: string, tookMs?: number): void {
    this.#rows.set(row, [...(this.#rows.get(row) ?? []), tookMs]);
  }

  count(total: string, amount: number): void {
    this.#totals.set(total, (this.#totals.get(total) ?? 0) + amount);
  }

  /** Returns the results as Markdown. */
  toString(): string {
    const rows = [...this.#rows].map(([row, samples]) => {
      const times = samples.filter((ms) => ms !== undefined).sort((a, b) => a - b);
      const median = times.length >= leastSamplesForMedian ? times[times.length >> 1] : undefined;
      return `| ${row} | ${samples.length} | ${seconds(median)} | ${seconds(times.at(-1))} |`;
    });
    const totals = [...this.#totals].map(([total, amount]) => `- ${total}: ${amount}`);
    return ['| | Count | Median | Longest |', '|---|--:|--:|--:|', ...rows.sort(), '', ...totals].join('\n');
  }
}
