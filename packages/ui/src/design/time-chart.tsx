// SPDX-License-Identifier: MPL-2.0
// A time series chart with labeled axes.

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { designStrings as strings } from '../strings/design.ts';
import { axisTop, type ChartPeriod, type Point, stepRuns, timeTicks } from './chart-scale.ts';
import { formatDateTime } from './format.ts';
import { usePreference } from './preferences.ts';

interface TimeChartProps {
  readonly label: string;
  readonly period: ChartPeriod;
  readonly points: readonly Point[];
  /** A dashed line to compare with, such as the reservation. */
  readonly limit?: { readonly label: string; readonly points: readonly Point[] };
  readonly text: (value: number) => string;
  /** Scales the y-axis in powers of two. */
  readonly bytes?: boolean;
  /** Shows the total instead of the latest value, for counts of events. */
  readonly total?: boolean;
}

/** A chart of values per interval that fills its container's width. The pointer selects the value shown above it. */
export function TimeChart({ label, period, points, limit, text, bytes, total }: TimeChartProps): JSX.Element {
  const zone = usePreference('zone');
  const [pointedAt, setPointedAt] = useState<number>();
  const peak = Math.max(0, ...points.map(({ value }) => value));
  const top = axisTop(Math.max(peak, ...(limit?.points ?? []).map(({ value }) => value)), bytes === true);
  const x = (at: number): number => ((at - period.from) / (period.until - period.from)) * 100;
  const clock = (at: number): string => formatDateTime(at, zone).slice(11, 16);
  const path = (of: readonly Point[], closed: boolean): string =>
    stepRuns(of, period.step)
      .map((run) => {
        const line = run.map(
          ({ at, value }) => `${x(at).toFixed(2)} ${(100 - (value / top) * 100).toFixed(2)}`,
        );
        const [start, end] = [run[0], run.at(-1)].map((point) => x(point?.at ?? 0).toFixed(2));
        return closed ? `M${start} 100L${line.join('L')}L${end} 100Z` : `M${line.join('L')}`;
      })
      .join('');
  const pointed =
    pointedAt === undefined
      ? undefined
      : points.findLast(({ at }) => at <= pointedAt && pointedAt < at + period.step);
  const usual = total ? points.reduce((sum, { value }) => sum + value, 0) : points.at(-1)?.value;
  const summary = usual === undefined ? '–' : text(usual);
  const bound = (pointed && limit?.points.find(({ at }) => at === pointed.at)) ?? limit?.points.at(-1);
  return (
    <figure class="time-chart">
      <figcaption>
        <span>{label}</span>
        <span>
          <b>{pointed ? `${clock(pointed.at)}: ${text(pointed.value)}` : summary}</b>
          {bound && <span class="muted">{` ${strings.outOf(text(bound.value), limit?.label ?? '')}`}</span>}
        </span>
      </figcaption>
      <div class="y-axis" aria-hidden="true">
        {[top, top / 2, 0].map((value) => (
          <span key={value}>{text(value)}</span>
        ))}
      </div>
      <svg
        viewBox="0 0 100 100"
        preserveAspectRatio="none"
        role="img"
        aria-label={strings.chartSummary(label, summary, text(peak))}
        onPointerMove={({ clientX, currentTarget }) => {
          const { left, width } = currentTarget.getBoundingClientRect();
          setPointedAt(period.from + ((clientX - left) / width) * (period.until - period.from));
        }}
        onPointerLeave={() => setPointedAt(undefined)}
      >
        <path class="area" d={path(points, true)} />
        <path class="grid" d={`M0 0H100M0 50H100M0 100H100${pointed ? `M${x(pointed.at)} 0V100` : ''}`} />
        {limit && <path class="limit" d={path(limit.points, false)} />}
        <path class="stroke" d={path(points, false)} />
      </svg>
      <div class="x-axis" aria-hidden="true">
        {timeTicks(period).map((at) => (
          <span key={at} style={{ left: `${x(at)}%` }}>
            {clock(at)}
          </span>
        ))}
      </div>
    </figure>
  );
}
