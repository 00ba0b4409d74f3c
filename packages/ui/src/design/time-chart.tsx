// SPDX-License-Identifier: MPL-2.0
// A time series chart with labeled axes.

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { designStrings as strings } from '../strings/design.ts';
import { axisTop, type ChartPeriod, type Point, stepRuns, timeTicks } from './chart-scale.ts';
import { formatDateTime } from './format.ts';
import { usePreference } from './preferences.ts';

/** An event on a chart's time axis, at Unix milliseconds. */
export interface ChartMark {
  readonly at: number;
  /** Its tooltip. */
  readonly title: string;
  /** A short label above a vertical line. Without it, the mark is a red tick on the axis. */
  readonly label?: string;
}

interface TimeChartProps {
  readonly label: string;
  readonly period: ChartPeriod;
  readonly points: readonly Point[];
  /** Dashed lines to compare with, such as the limit and the reservation. */
  readonly limits?: readonly { readonly label: string; readonly points: readonly Point[] }[];
  readonly marks?: readonly ChartMark[];
  /** Draws the values in the color of errors. */
  readonly bad?: boolean;
  readonly text: (value: number) => string;
  /** Scales the y-axis in powers of two. */
  readonly bytes?: boolean;
  /** Shows the total instead of the latest value, for counts of events. */
  readonly total?: boolean;
  /** Shown instead of the latest value and its limits, if there is no current one. */
  readonly missing?: string | undefined;
}

/** A chart of values per interval that fills its container's width. The pointer selects the value shown above it. */
export function TimeChart(props: TimeChartProps): JSX.Element {
  const { label, period, points, limits = [], marks = [], text, bytes, total } = props;
  const zone = usePreference('zone');
  const [pointedAt, setPointedAt] = useState<number>();
  const peak = Math.max(0, ...points.map(({ value }) => value));
  const top = axisTop(
    Math.max(peak, ...limits.flatMap((limit) => limit.points.map(({ value }) => value))),
    bytes === true,
  );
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
  const summary = props.missing ?? (usual === undefined ? '–' : text(usual));
  const shown = pointed ?? (props.missing === undefined ? points.at(-1) : undefined);
  const bounds = limits.flatMap((limit) => {
    const bound = limit.points.find(({ at }) => at === shown?.at);
    return bound ? `${text(bound.value)} ${limit.label}` : [];
  });
  return (
    <figure class={props.bad ? 'time-chart bad' : 'time-chart'}>
      <figcaption>
        <span>{label}</span>
        <span>
          <b>{pointed ? `${clock(pointed.at)}: ${text(pointed.value)}` : summary}</b>
          {bounds.length > 0 && <span class="muted">{` ${strings.outOf(bounds)}`}</span>}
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
        <path class="limit" d={limits.map((limit) => path(limit.points, false)).join('')} />
        <path class="stroke" d={path(points, false)} />
      </svg>
      <Marks marks={marks.filter(({ at }) => at >= period.from && at < period.until)} x={x} />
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

/** The share of a chart's width in percent that a mark's label needs. Of two that are closer, the later one is shown. */
const labelWidth = 6;

function Marks({
  marks,
  x,
}: {
  readonly marks: readonly ChartMark[];
  readonly x: (at: number) => number;
}): JSX.Element {
  const isCovered = ({ at }: ChartMark): boolean =>
    marks.some((other) => other.label !== undefined && other.at > at && x(other.at) - x(at) < labelWidth);
  return (
    <div class="chart-marks" aria-hidden="true">
      {marks.map((mark) => (
        <span
          key={`${mark.at} ${mark.title}`}
          class={mark.label === undefined ? 'tick' : 'rule'}
          style={{ left: `${x(mark.at)}%` }}
          title={mark.title}
          data-label={mark.label === undefined || isCovered(mark) ? undefined : mark.label}
        />
      ))}
    </div>
  );
}
