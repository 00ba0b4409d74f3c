// SPDX-License-Identifier: MPL-2.0
// The usage section of the allocation, job and node pages.

import { routes, type TaskSizing, type UsageHistory, type UsagePoint, type UsageRange } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice, setQuery, useLocation } from '../../app/index.ts';
import {
  type Column,
  formatBytes,
  formatCount,
  formatMebibytes,
  Loading,
  Notice,
  type Point,
  Section,
  SegmentedControl,
  Table,
  TimeChart,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { usageStrings as strings } from '../../strings/usage.ts';

/** Time between requests for recorded usage, in milliseconds. Nodes take a sample this often. */
export const usagePollMs = 20_000;

/** Returns the period of the usage charts, which is in the URL. */
export const useUsageRange = (): UsageRange => (useLocation().query.get('range') === 'day' ? 'day' : 'hour');

/** Selects the period of the usage charts. */
export function RangeControl(): JSX.Element {
  return (
    <SegmentedControl
      label={strings.period}
      value={useUsageRange()}
      options={strings.ranges}
      onChange={(next) => setQuery({ range: next === 'day' ? next : '' })}
    />
  );
}

/** Charts the memory, CPU and restarts of an allocation, job or node. A job also gets a suggested size for each task. */
export function UsageCharts(props: {
  readonly of: 'allocation' | 'job' | 'node';
  readonly id: string;
  readonly namespace?: string;
}): JSX.Element {
  const { of, id, namespace = '' } = props;
  const range = useUsageRange();
  const input = { params: { id }, query: { range }, options: { namespace } };
  const { value, error, retry } = useLive(routes.usage[of], input, { everyMs: usagePollMs });
  const hasPoints = (value?.Points ?? []).length > 0;
  return (
    <Section title={strings.title} actions={<RangeControl />}>
      {error !== undefined && <ProblemNotice error={error} retry={retry} />}
      {value === undefined && error === undefined && <Loading lines={4} />}
      {value && value.MissingNodes > 0 && <Notice tone="warn" title={strings.missing(value.MissingNodes)} />}
      {value && !hasPoints && value.MissingNodes === 0 && <p class="muted">{strings.none}</p>}
      {value && hasPoints && (
        <Charts history={value} limit={of === 'node' ? strings.capacity : strings.reserved} />
      )}
      {value?.Tasks?.some(({ ObservedSeconds }) => ObservedSeconds > 0) && (
        <>
          <Table label={strings.sizes} columns={sizeColumns} rows={value.Tasks} keyOf={taskName} />
          <p class="muted">{strings.sizesHint}</p>
        </>
      )}
    </Section>
  );
}

function Charts({ history, limit }: { readonly history: UsageHistory; readonly limit: string }): JSX.Element {
  const period = { from: history.From * 1000, until: history.Until * 1000, step: history.StepSeconds * 1000 };
  const series = (field: keyof UsagePoint): Point[] =>
    (history.Points ?? []).map((point) => ({ at: point.Time * 1000, value: point[field] }));
  return (
    <div class="columns">
      <TimeChart
        label={strings.memory}
        period={period}
        points={series('MemoryBytes')}
        limits={[
          { label: strings.limit, points: series('MemoryLimitBytes').filter(({ value }) => value > 0) },
          { label: limit, points: series('ReservedMemoryBytes') },
        ]}
        text={formatBytes}
        bytes
      />
      <TimeChart
        label={strings.cpu}
        period={period}
        points={series('CPU')}
        limits={[{ label: limit, points: series('ReservedCPU') }]}
        text={strings.megahertz}
      />
      <TimeChart
        label={strings.restarts}
        period={period}
        points={series('Restarts')}
        text={formatCount}
        total
      />
    </div>
  );
}

const taskName = ({ Group, Task }: TaskSizing): string => `${Group} / ${Task}`;

const sizeColumns: readonly Column<TaskSizing>[] = [
  { key: 'task', title: strings.task, cell: taskName },
  {
    key: 'memory',
    title: strings.peakMemory,
    cell: (task) =>
      task.ObservedSeconds > 0 &&
      strings.of(formatBytes(task.PeakMemoryBytes), formatMebibytes(task.ReservedMemoryMB)),
  },
  {
    key: 'cpu',
    title: strings.busiestHour,
    cell: (task) =>
      task.ObservedSeconds > 0 && strings.of(formatCount(task.CPU), strings.megahertz(task.ReservedCPU)),
    wide: true,
  },
  {
    key: 'suggested',
    title: strings.suggested,
    cell: ({ SuggestedMemoryMB, SuggestedCPU }) =>
      SuggestedMemoryMB > 0 ? (
        <code>{strings.suggestion(SuggestedMemoryMB, SuggestedCPU)}</code>
      ) : (
        <span class="muted">{strings.tooEarly}</span>
      ),
  },
];
