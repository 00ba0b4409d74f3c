// SPDX-License-Identifier: MPL-2.0
// The scales and lines of time series charts. Pure.

/** One value of a time series chart in the web UI, for the interval that starts at `at` in Unix milliseconds. */
export interface Point {
  readonly at: number;
  readonly value: number;
}

/** The time axis of a chart in Unix milliseconds, and the length of one interval. */
export interface ChartPeriod {
  readonly from: number;
  readonly until: number;
  readonly step: number;
}

/** Returns a round upper end for a chart's y-axis, whose half is a whole number too. */
export function axisTop(highest: number, bytes: boolean): number {
  if (highest <= 2) return 2;
  if (bytes) return 2 ** Math.ceil(Math.log2(highest));
  const unit = 10 ** Math.floor(Math.log10(highest));
  return unit * ([1, 2, 4, 6, 8].find((factor) => factor * unit >= highest) ?? 10);
}

const tickSteps = [1, 5, 15, 60, 180, 360].map((minutes) => minutes * 60_000);

/** Returns up to four round times for a chart's x-axis, clear of its ends. */
export function timeTicks({ from, until }: ChartPeriod): number[] {
  const span = until - from;
  const step = tickSteps.find((each) => span / each <= 4) ?? span / 4;
  const first = Math.ceil((from + span * 0.04) / step) * step;
  return [0, 1, 2, 3].map((count) => first + count * step).filter((at) => at <= until - span * 0.04);
}

/** Splits a chart's points into lines at each gap. A line extends to the end of its last interval, so one point is visible. */
export function stepRuns(points: readonly Point[], step: number): Point[][] {
  const runs: Point[][] = [];
  for (const point of points) {
    const run = runs.at(-1);
    if (run?.at(-1)?.at === point.at) run.push(point);
    else runs.push([point]);
    runs.at(-1)?.push({ at: point.at + step, value: point.value });
  }
  return runs;
}
