// SPDX-License-Identifier: MPL-2.0
// An app's requests, errors, latency and memory over time, with its releases and restarts.

import {
  latencyBoundsMs,
  type MemoryPoint,
  routes,
  sumTrafficPoints,
  type TrafficPoint,
  type UsageHistory,
} from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice } from '../../app/index.ts';
import {
  type ChartMark,
  type ChartPeriod,
  formatBytes,
  formatCount,
  formatDuration,
  Loading,
  Notice,
  type Point,
  Section,
  TimeChart,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { releaseStrings, activityStrings as strings } from '../../strings/apps.ts';
import { usageStrings } from '../../strings/usage.ts';
import { RangeControl, useUsageRange } from '../../widgets/usage/index.ts';
import { latencyP95 } from './latency.ts';
import { type AppProps, appRouteInput } from './view.ts';

/** Time between requests for an app's history, in milliseconds. The ingress reports every second. */
const pollMs = 10_000;
/** The charts of a new app start with its first measurement, but span at least this many intervals. */
const minIntervals = 15;

/** The section with an app's charts. */
export function AppCharts({ app }: AppProps): JSX.Element {
  const input = { ...appRouteInput(app), query: { range: useUsageRange(), groups: true } };
  const { value, error, retry } = useLive(routes.usage.job, input, { everyMs: pollMs });
  return (
    <Section title={strings.title} actions={<RangeControl />}>
      {error !== undefined && <ProblemNotice error={error} retry={retry} />}
      {value === undefined && error === undefined && <Loading lines={4} />}
      {value && value.MissingNodes > 0 && <Notice tone="warn" title={strings.missing(value.MissingNodes)} />}
      {value && <Charts app={app} history={value} />}
    </Section>
  );
}

const restartMarks = (points: readonly MemoryPoint[], { step }: ChartPeriod): ChartMark[] =>
  points.flatMap(({ Group, Time, Restarts }) =>
    Restarts > 0 ? { at: Time * 1000 + step / 2, title: `${Group}: ${strings.restarts(Restarts)}` } : [],
  );

/** Services that share a network are measured together. */
const namesInGroup = ({ Services }: AppProps['app'], group: string): string =>
  (Services ?? []).flatMap(({ Name, Group }) => (Group === group ? Name : [])).join(', ');

function Charts({ app, history }: AppProps & { readonly history: UsageHistory }): JSX.Element {
  const { Until, StepSeconds } = history;
  const memory = history.Memory ?? [];
  const traffic = history.Traffic ?? [];
  const first = Math.min(memory[0]?.Time ?? Until, traffic[0]?.Time ?? Until);
  const from = Math.max(history.From, Math.min(first - StepSeconds, Until - minIntervals * StepSeconds));
  const period = { from: from * 1000, until: Until * 1000, step: StepSeconds * 1000 };
  const releases = (app.Releases ?? []).map(({ Number: number, Time }) => ({
    at: Time / 1e6,
    title: releaseStrings.name(number),
    label: String(number),
  }));
  const lasting = (app.Services ?? []).filter(({ Name, Group, RunsOnce }) => Name === Group && !RunsOnce);
  const measured = lasting
    .map(({ Name }) => ({ Name, points: memory.filter(({ Group }) => Group === Name) }))
    .filter(({ points }) => points.length > 0);
  const restarts = restartMarks(memory, period);
  return (
    <>
      {traffic.length === 0 && (
        <p class="muted">{app.URLs?.length ? strings.noRequests : strings.notPublished}</p>
      )}
      <div class="columns charts">
        {traffic.length > 0 && (
          <TrafficCharts traffic={traffic} period={period} marks={[...releases, ...restarts]} />
        )}
        {measured.map(({ Name, points }) => (
          <MemoryChart
            key={Name}
            service={namesInGroup(app, Name)}
            points={points}
            period={period}
            marks={[...releases, ...restartMarks(points, period)]}
          />
        ))}
      </div>
      {traffic.length + measured.length > 0 && (
        <p class="muted">{strings.legend(formatDuration(period.step))}</p>
      )}
    </>
  );
}

/** The histogram does not tell how far a latency is above its last bound. */
const latencyText = (ms: number): string =>
  ms === latencyBoundsMs.at(-1) ? strings.orMore(strings.milliseconds(ms)) : strings.milliseconds(ms);

interface Axis {
  readonly period: ChartPeriod;
  readonly marks: readonly ChartMark[];
}

function TrafficCharts({
  traffic,
  ...axis
}: Axis & { readonly traffic: readonly TrafficPoint[] }): JSX.Element {
  const { from, until, step } = axis.period;
  const sums = new Map(sumTrafficPoints(traffic).map((point) => [point.Time * 1000, point]));
  const counts = (field: 'Requests' | 'Errors'): Point[] =>
    Array.from({ length: (until - from) / step }, (_, count) => from + count * step).map((at) => ({
      at,
      value: sums.get(at)?.[field] ?? 0,
    }));
  const latencies = [...sums].flatMap(([at, { Latencies }]) => {
    const value = latencyP95(Latencies ?? []);
    return value === undefined ? [] : { at, value };
  });
  const errors = counts('Errors');
  return (
    <>
      <TimeChart {...axis} label={strings.requests} points={counts('Requests')} text={formatCount} total />
      <TimeChart
        {...axis}
        label={strings.errors}
        points={errors}
        text={formatCount}
        bad={errors.some(({ value }) => value > 0)}
        total
      />
      <TimeChart {...axis} label={strings.latency} points={latencies} text={latencyText} />
    </>
  );
}

function MemoryChart({
  service,
  points,
  ...axis
}: Axis & { readonly service: string; readonly points: readonly MemoryPoint[] }): JSX.Element {
  // Zero means that nothing was measured, as between the crashes of a container.
  const series = (field: 'MemoryBytes' | 'MemoryLimitBytes'): Point[] =>
    points.map((point) => ({ at: point.Time * 1000, value: point[field] })).filter(({ value }) => value > 0);
  return (
    <TimeChart
      {...axis}
      label={strings.memoryOf(service)}
      points={series('MemoryBytes')}
      missing={points.at(-1)?.MemoryBytes === 0 ? strings.notMeasured : undefined}
      limits={[{ label: usageStrings.limit, points: series('MemoryLimitBytes') }]}
      text={formatBytes}
      bytes
    />
  );
}
