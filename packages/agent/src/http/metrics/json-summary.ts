// SPDX-License-Identifier: MPL-2.0
// A metrics snapshot as Nomad prints it in JSON.

import type { MetricsSummary, Static } from '@serai/api';
import {
  allGauges,
  compareText,
  type Labels,
  type MetricsSnapshot,
  type SampleSummary,
  type Series,
} from '#base';
import { tableWriter } from './table-bytes.ts';

/** Seconds of an interval: the base of `Rate`. */
const intervalSeconds = 10;
const comma = 0x2c;

/**
 * Converts a metrics snapshot to Nomad's JSON summary, sorted by name and then labels. `labels` (the host) are added to
 * every series.
 */
export function metricsSummary(snapshot: MetricsSnapshot, labels: Labels): Static<typeof MetricsSummary> {
  return {
    Timestamp: timestamp(snapshot.timestampMs),
    Gauges: sorted(allGauges(snapshot), labels, ({ name, value }, all) => ({
      Name: name,
      Value: value,
      Labels: all,
    })),
    Points: [],
    Counters: sorted(snapshot.counters, labels, sampled),
    Samples: sorted(snapshot.samples, labels, sampled),
  };
}

/** Each gauge ends with a comma. */
const tableBytes = tableWriter({
  name: (name) => ({ heading: '', start: `{"Name":${JSON.stringify(name)},"Value":` }),
  row: (own, added) => ({ before: '', after: `,"Labels":${JSON.stringify({ ...own, ...added })}},` }),
});

/**
 * Encodes a metrics snapshot as the bytes of Nomad's JSON metrics summary, without allocating an object for each of the
 * seven gauges of ten thousand jobs.
 */
export function metricsSummaryBytes(snapshot: MetricsSnapshot, labels: Labels): Buffer {
  const { table, ...others } = snapshot;
  const { Timestamp, Gauges, ...rest } = metricsSummary(others, labels);
  const first = table?.names[0] ?? '';
  const listed = (isBefore: boolean): string[] =>
    (Gauges ?? [])
      .filter(({ Name }) => Name < first === isBefore)
      .map((gauge) => `${JSON.stringify(gauge)},`);
  const start = Buffer.from(`{"Timestamp":${JSON.stringify(Timestamp)},"Gauges":[${listed(true).join('')}`);
  const parts = [
    start,
    ...(table ? tableBytes(table, labels) : []),
    Buffer.from(listed(false).join('')),
  ].filter((part) => part.length > 0);
  const last = parts.pop() ?? start;
  const end = Buffer.from(`],${JSON.stringify(rest).slice(1)}`);
  return Buffer.concat([...parts, last.at(-1) === comma ? last.subarray(0, -1) : last, end]);
}

/** Series that share their labels share their text. */
function sorted<S extends Series, T>(
  series: readonly S[],
  added: Labels,
  shown: (series: S, labels: Labels) => T,
): T[] {
  const known = new Map<Labels, { readonly all: Labels; readonly text: string }>();
  const byName = new Map<string, { readonly text: string; readonly value: T }[]>();
  for (const each of series) {
    let labels = known.get(each.labels);
    if (!labels) {
      const all = { ...each.labels, ...added };
      labels = { all, text: JSON.stringify(all) };
      known.set(each.labels, labels);
    }
    const one = { text: labels.text, value: shown(each, labels.all) };
    const others = byName.get(each.name);
    if (others) others.push(one);
    else byName.set(each.name, [one]);
  }
  return [...byName]
    .sort(([a], [b]) => compareText(a, b))
    .flatMap(([, group]) => group.sort((a, b) => compareText(a.text, b.text)).map(({ value }) => value));
}

function sampled(sample: SampleSummary, labels: Labels) {
  const { count, sum, sumSquares, min, max } = sample;
  return {
    Name: sample.name,
    Count: count,
    Rate: sum / intervalSeconds,
    Sum: sum,
    Min: min,
    Max: max,
    Mean: count === 0 ? 0 : sum / count,
    Stddev: standardDeviation(count, sum, sumSquares),
    Labels: labels,
  };
}

/** Of a sample; 0 for fewer than two values. Rounding can make the difference slightly negative. */
function standardDeviation(count: number, sum: number, sumSquares: number): number {
  if (count < 2) return 0;
  return Math.sqrt(Math.max(0, (count * sumSquares - sum * sum) / (count * (count - 1))));
}

/** `2026-11-22 01:32:00 +0000 UTC` */
function timestamp(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} +0000 UTC`;
}
