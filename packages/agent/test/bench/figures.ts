// SPDX-License-Identifier: MPL-2.0
// The results that benchmarks contribute to docs/performance.md.

import { appendFileSync } from 'node:fs';

/** One row of a table in docs/performance.md. */
export interface Figure {
  readonly what: string;
  readonly value: number;
  readonly unit: string;
  /** The same measurement of the program that the table compares Serai with. */
  readonly peer?: number | undefined;
  readonly atMost?: number | undefined;
  readonly atLeast?: number | undefined;
}

/** Passes a result to `npm run bench -- report`. Does nothing when a benchmark runs by itself. */
export function recordFigure(figure: Figure): void {
  const file = process.env['SERAI_BENCH_FIGURES'];
  if (file) appendFileSync(file, `${JSON.stringify(figure)}\n`);
}
