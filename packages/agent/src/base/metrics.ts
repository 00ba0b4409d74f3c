// SPDX-License-Identifier: MPL-2.0
// Counters, gauges and samples with labels. Names as in Nomad's telemetry ("nomad.client.allocs.running").

import type { Logger } from './log.ts';
import type { Clock } from './time/clock.ts';

/** The labels of a metric series, by name. */
export type Labels = Readonly<Record<string, string>>;

/** Records counters, gauges and samples. */
export interface Metrics {
  incr(name: string, by?: number, labels?: Labels): void;
  gauge(name: string, value: number, labels?: Labels): void;
  /** One observation; durations in milliseconds as Nomad reports them. */
  sample(name: string, value: number, labels?: Labels): void;
  /** Removes the matching series, such as those of a deleted object. A counter that returns restarts at 0. */
  remove(matches: (series: Series, kind: 'gauge' | 'total') => boolean): void;
  /**
   * Registers a function that sets gauges just before the metrics are read, so that they need no timer. Reads can
   * overlap, and wait only briefly for a promise. Returns a function that unregisters it.
   */
  onRead(collect: () => void | Promise<void>): () => void;
}

/** Identifies a metric time series by name and labels. */
export interface Series {
  readonly name: string;
  readonly labels: Labels;
}
/** Aggregated observations of one counter or sample series. */
export interface SampleSummary extends Series {
  readonly count: number;
  readonly sum: number;
  readonly sumSquares: number;
  readonly min: number;
  readonly max: number;
  /** Quantiles over the last full interval and the current one. Absent if those have no observations. */
  readonly quantiles?: readonly Quantile[];
}
/** One quantile of a summary metric and its observed value. */
export interface Quantile {
  /** 0 to 1 */
  readonly rank: number;
  readonly value: number;
}
/**
 * A compact form for many gauge metrics that have the same names and differ in their labels, with one row per label
 * set. It is immutable, so derived data can be cached.
 */
export interface GaugeTable {
  /** Gauge names, sorted. No other gauge's name sorts between them. */
  readonly names: readonly string[];
  /** Each row has one value per name. */
  readonly rows: readonly { readonly labels: Labels; readonly values: readonly number[] }[];
}
/** The values of all metrics for one interval, or since startup. */
export interface MetricsSnapshot {
  /** start of the interval, Unix milliseconds */
  readonly timestampMs: number;
  readonly gauges: readonly (Series & { readonly value: number })[];
  readonly table?: GaugeTable | undefined;
  readonly counters: readonly SampleSummary[];
  readonly samples: readonly SampleSummary[];
}

/** Returns all gauges of a metrics snapshot, including those in its gauge table. */
export function allGauges({
  gauges,
  table,
}: Pick<MetricsSnapshot, 'gauges' | 'table'>): MetricsSnapshot['gauges'] {
  const ofTable = table?.names.flatMap((name, at) =>
    table.rows.map(({ labels, values }) => ({ name, labels, value: values[at] ?? 0 })),
  );
  return ofTable ? gauges.concat(ofTable) : gauges;
}

/**
 * Maximum number of metric series of each kind. New series beyond it are dropped, so that label values can't exhaust
 * memory. Series of jobs, allocations and services are dropped from 16,000 on.
 */
export const maxSeries = 20_000;
/**
 * Number of metric series, within the overall limit, that are reserved for the agent's own metrics, which belong to no
 * job or allocation.
 */
export const reservedAgentSeries = 4_000;
/** Labels that mark a series as belonging to a workload. */
const workLabels = ['alloc_id', 'job', 'service'] as const;

/** Time in milliseconds that a read of the metrics waits for gauges. Late ones keep their previous values. */
export const collectTimeoutMs = 2_000;

const noLabels: Labels = {};

function hasRoom(size: number, labels: Labels): boolean {
  const isWork = workLabels.some((label) => labels[label] !== undefined);
  return size < (isWork ? maxSeries - reservedAgentSeries : maxSeries);
}

interface MutableSummary extends Series {
  count: number;
  sum: number;
  sumSquares: number;
  min: number;
  max: number;
}

/**
 * In-memory metrics store. Keeps the current and the last full interval (10 s in Nomad), and totals since startup for
 * Prometheus.
 */
export class MetricsRegistry implements Metrics {
  readonly #nowMs: () => number;
  readonly #intervalMs: number;
  readonly #gauges = new Map<string, Series & { value: number }>();
  #current: Interval;
  #last: Interval | undefined;
  readonly #totals = new Interval(0);
  readonly #collectors = new Set<() => void | Promise<void>>();

  constructor(options: { nowMs: () => number; intervalMs?: number }) {
    this.#nowMs = options.nowMs;
    this.#intervalMs = options.intervalMs ?? 10_000;
    this.#current = new Interval(this.#startOf(options.nowMs()));
  }

  incr(name: string, by = 1, labels: Labels = noLabels): void {
    this.#roll();
    this.#current.add('counter', name, labels, by);
    this.#totals.add('counter', name, labels, by);
  }

  gauge(name: string, value: number, labels: Labels = {}): void {
    const key = seriesKey(name, labels);
    const known = this.#gauges.get(key);
    if (known) known.value = value;
    else if (hasRoom(this.#gauges.size, labels)) this.#gauges.set(key, { name, labels, value });
  }

  sample(name: string, value: number, labels: Labels = noLabels): void {
    this.#roll();
    this.#current.add('sample', name, labels, value);
    this.#current.spread(name, labels, value);
    this.#totals.add('sample', name, labels, value);
  }

  remove(matches: (series: Series, kind: 'gauge' | 'total') => boolean): void {
    for (const [key, series] of this.#gauges) if (matches(series, 'gauge')) this.#gauges.delete(key);
    const { counters, samples } = this.#totals;
    for (const table of [counters, samples])
      for (const [key, series] of table) if (matches(series, 'total')) table.delete(key);
  }

  onRead(collect: () => void | Promise<void>): () => void {
    this.#collectors.add(collect);
    return () => void this.#collectors.delete(collect);
  }

  /** Updates the gauges that are computed on demand. Call it before `interval` or `totals`. It never rejects. */
  collect({ clock, log }: { readonly clock: Clock; readonly log: Logger }): Promise<void> {
    const running = [...this.#collectors].map(async (collect) => {
      try {
        await collect();
      } catch (error) {
        log.warn('collecting metrics failed', { error });
      }
    });
    return new Promise((resolve) => {
      const timer = clock.after(collectTimeoutMs, resolve);
      void Promise.all(running).then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  /** The last full interval, or the current one while there is none. */
  interval(): MetricsSnapshot {
    this.#roll();
    return this.#snapshot(this.#last ?? this.#current);
  }

  /** Totals since startup. Quantiles cover only the most recent observations. */
  totals(): MetricsSnapshot {
    this.#roll();
    const all = this.#snapshot(this.#totals);
    return { ...all, samples: all.samples.map((sample) => this.#withQuantiles(sample)) };
  }

  #withQuantiles(sample: SampleSummary): SampleSummary {
    const key = seriesKey(sample.name, sample.labels);
    const spreads = [this.#last, this.#current].flatMap((interval) => interval?.spreads.get(key) ?? []);
    return spreads.length === 0 ? sample : { ...sample, quantiles: quantilesOf(spreads) };
  }

  #snapshot(interval: Interval): MetricsSnapshot {
    return {
      timestampMs: interval.startMs,
      gauges: [...this.#gauges.values()],
      counters: [...interval.counters.values()],
      samples: [...interval.samples.values()],
    };
  }

  #startOf(nowMs: number): number {
    return nowMs - (nowMs % this.#intervalMs);
  }

  #roll(): void {
    const start = this.#startOf(this.#nowMs());
    if (start === this.#current.startMs) return;
    this.#last = this.#current;
    this.#current = new Interval(start);
  }
}

class Interval {
  readonly startMs: number;
  readonly counters = new Map<string, MutableSummary>();
  readonly samples = new Map<string, MutableSummary>();
  /** The histogram of each sample. */
  readonly spreads = new Map<string, Spread>();

  constructor(startMs: number) {
    this.startMs = startMs;
  }

  add(kind: 'counter' | 'sample', name: string, labels: Labels, value: number): void {
    const table = kind === 'counter' ? this.counters : this.samples;
    const key = seriesKey(name, labels);
    const summary = table.get(key);
    if (!summary) {
      if (!hasRoom(table.size, labels)) return;
      table.set(key, {
        name,
        labels,
        count: 1,
        sum: value,
        sumSquares: value * value,
        min: value,
        max: value,
      });
      return;
    }
    summary.count += 1;
    summary.sum += value;
    summary.sumSquares += value * value;
    summary.min = Math.min(summary.min, value);
    summary.max = Math.max(summary.max, value);
  }

  spread(name: string, labels: Labels, value: number): void {
    const key = seriesKey(name, labels);
    const known = this.spreads.get(key) ?? new Spread();
    if (known.count === 0 && hasRoom(this.spreads.size, labels)) this.spreads.set(key, known);
    known.add(value);
  }
}

/** Ranks that Nomad's summaries have. */
const ranks = [0.5, 0.9, 0.99] as const;
/** Two values that differ by less than this factor are counted as one: quantiles are right to 2.5 %. */
const bucketFactor = 1.05;

/** A histogram with logarithmic buckets, which bounds its size for any input. */
class Spread {
  readonly counts = new Map<number, number>();
  count = 0;
  min = Number.POSITIVE_INFINITY;
  max = Number.NEGATIVE_INFINITY;

  add(value: number): void {
    const bucket =
      value > 0 ? Math.round(Math.log(value) / Math.log(bucketFactor)) : Number.NEGATIVE_INFINITY;
    this.counts.set(bucket, (this.counts.get(bucket) ?? 0) + 1);
    this.count += 1;
    this.min = Math.min(this.min, value);
    this.max = Math.max(this.max, value);
  }
}

function quantilesOf(spreads: readonly Spread[]): Quantile[] {
  const counts = new Map<number, number>();
  for (const spread of spreads)
    for (const [bucket, count] of spread.counts) counts.set(bucket, (counts.get(bucket) ?? 0) + count);
  const sorted = [...counts].sort(([a], [b]) => a - b);
  const total = spreads.reduce((sum, { count }) => sum + count, 0);
  const min = Math.min(...spreads.map((spread) => spread.min));
  const max = Math.max(...spreads.map((spread) => spread.max));
  return ranks.map((rank) => {
    let below = 0;
    const found = sorted.find(([, count]) => {
      below += count;
      return below >= rank * total;
    });
    const value = bucketFactor ** (found?.[0] ?? 0);
    return { rank, value: Number(Math.min(max, Math.max(min, value)).toPrecision(6)) };
  });
}

function seriesKey(name: string, labels: Labels): string {
  if (labels === noLabels) return name;
  let key = name;
  for (const label of Object.keys(labels).sort()) key += `;${label}=${labels[label]}`;
  return key;
}

/** A Metrics implementation that discards all values. */
export const nullMetrics: Metrics = {
  incr: () => {},
  gauge: () => {},
  sample: () => {},
  remove: () => {},
  onRead: () => () => {},
};
