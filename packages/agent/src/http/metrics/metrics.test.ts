// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allGauges, type Labels, MetricsRegistry, type MetricsSnapshot } from '#base';
import { metricsSummary, metricsSummaryBytes } from './json-summary.ts';
import { prometheusBytes } from './prometheus.ts';

const prometheusText = (snapshot: MetricsSnapshot, labels: Labels): string =>
  String(prometheusBytes(snapshot, labels));

function registry(): MetricsRegistry {
  const metrics = new MetricsRegistry({ nowMs: () => Date.UTC(2026, 10, 22, 1, 32, 5) });
  metrics.gauge('nomad.client.uptime', 12, { node_id: 'n1' });
  metrics.gauge('nomad.broker.total-ready', 3);
  metrics.incr('nomad.client.allocs.running', 2, { job: 'web' });
  metrics.incr('nomad.client.allocs.running', 3, { job: 'web' });
  for (const ms of [1, 2, 3, 4]) metrics.sample('nomad.plan.apply', ms);
  return metrics;
}

test('the summary has the interval, sorted series and the added label', () => {
  const summary = metricsSummary(registry().interval(), { host: 'h1' });
  assert.equal(summary.Timestamp, '2026-11-22 01:32:00 +0000 UTC');
  assert.deepEqual(
    summary.Gauges?.map((gauge) => [gauge.Name, gauge.Value, gauge.Labels]),
    [
      ['nomad.broker.total-ready', 3, { host: 'h1' }],
      ['nomad.client.uptime', 12, { node_id: 'n1', host: 'h1' }],
    ],
  );
  assert.deepEqual(summary.Points, []);
  assert.deepEqual(summary.Counters, [
    {
      Name: 'nomad.client.allocs.running',
      Count: 2,
      Rate: 0.5,
      Sum: 5,
      Min: 2,
      Max: 3,
      Mean: 2.5,
      Stddev: Math.sqrt(0.5),
      Labels: { job: 'web', host: 'h1' },
    },
  ]);
  assert.equal(summary.Samples?.[0]?.Mean, 2.5);
});

test('a single sample has no standard deviation', () => {
  const metrics = new MetricsRegistry({ nowMs: () => 0 });
  metrics.sample('a', 0.1);
  assert.equal(metricsSummary(metrics.interval(), {}).Samples?.[0]?.Stddev, 0);
});

test('Prometheus output has one header per metric family and sanitized names', () => {
  const text = prometheusText(registry().totals(), { host: 'h1' });
  assert.equal(
    text,
    `# HELP nomad_broker_total_ready nomad_broker_total_ready
# TYPE nomad_broker_total_ready gauge
nomad_broker_total_ready{host="h1"} 3
# HELP nomad_client_allocs_running nomad_client_allocs_running
# TYPE nomad_client_allocs_running counter
nomad_client_allocs_running{host="h1",job="web"} 5
# HELP nomad_client_uptime nomad_client_uptime
# TYPE nomad_client_uptime gauge
nomad_client_uptime{host="h1",node_id="n1"} 12
# HELP nomad_plan_apply nomad_plan_apply
# TYPE nomad_plan_apply summary
nomad_plan_apply{host="h1",quantile="0.5"} 1.97993
nomad_plan_apply{host="h1",quantile="0.9"} 3.92013
nomad_plan_apply{host="h1",quantile="0.99"} 3.92013
nomad_plan_apply_sum{host="h1"} 10
nomad_plan_apply_count{host="h1"} 4
`,
  );
});

test('a label value cannot inject a line break', () => {
  const metrics = new MetricsRegistry({ nowMs: () => 0 });
  metrics.gauge('1a b=c/d', Number.POSITIVE_INFINITY, { 'x-y': 'q"\n\\' });
  assert.match(prometheusText(metrics.totals(), {}), /^_1a_b_c_d\{x_y="q\\"\\n\\\\"\} \+Inf$/m);
});

test('quantiles cover the most recent seconds and are accurate to a few percent', () => {
  let nowMs = 0;
  const metrics = new MetricsRegistry({ nowMs: () => nowMs });
  for (let value = 1; value <= 1_000; value++) metrics.sample('x', value);
  const ranked = (): (number | undefined)[] =>
    [0, 1, 2].map((at) => metrics.totals().samples[0]?.quantiles?.[at]?.value);
  for (const [i, want] of [500, 900, 990].entries()) {
    const value = ranked()[i] ?? 0;
    assert.ok(Math.abs(value - want) / want < 0.03, `${want}: ${value}`);
  }
  nowMs = 11_000;
  for (const value of [0, 0, 0, -5]) metrics.sample('x', value);
  assert.deepEqual(
    ranked().map((value) => (value ?? 0) > 400),
    [true, true, true],
    'of two intervals',
  );
  nowMs = 22_000;
  metrics.sample('x', 7);
  nowMs = 33_000;
  assert.deepEqual(ranked(), [7, 7, 7]);
  nowMs = 60_000;
  assert.equal(metrics.totals().samples[0]?.quantiles, undefined, 'nothing was seen lately');
  assert.equal(metrics.totals().samples[0]?.count, 1_005);
});

test('a table is encoded like its individual gauges in both formats, also on repeated requests', () => {
  const jobs = ['web', 'a "b"\n\\', 'äpi'].map((job, i) => ({ labels: { job }, values: [i, 7] }));
  const empty = new MetricsRegistry({ nowMs: () => 0 }).interval();
  const lines = (text: string): string[] => text.split('\n').sort();
  for (const others of [registry().interval(), empty])
    for (const start of ['a', 'nomad.c', 'z'])
      for (const rows of [jobs, []]) {
        const snapshot = { ...others, table: { names: [`${start}.a`, `${start}.b`], rows } };
        const flat = { ...others, gauges: allGauges(snapshot) };
        for (const added of [{ host: 'h1' }, { host: 'h1' }, {}]) {
          assert.equal(
            String(metricsSummaryBytes(snapshot, added)),
            JSON.stringify(metricsSummary(flat, added)),
          );
          assert.deepEqual(lines(prometheusText(snapshot, added)), lines(prometheusText(flat, added)));
        }
      }
});

test('a large table is encoded correctly as its rows are changed, added and removed', () => {
  const row = (job: number, value: number) => ({ labels: { job: `job-${job}` }, values: [value, job] });
  const rows = new Map(Array.from({ length: 400 }, (_, job) => [job, row(job, 0)]));
  const empty = new MetricsRegistry({ nowMs: () => 0 }).interval();
  for (let step = 1; step <= 60; step++) {
    const job = (step * 37) % 450;
    if (step % 3 === 0) rows.delete(job);
    else rows.set(job, row(job, step));
    const snapshot = { ...empty, table: { names: ['a', 'b'], rows: [...rows.values()] } };
    const flat = { ...empty, gauges: allGauges(snapshot) };
    assert.equal(String(metricsSummaryBytes(snapshot, {})), JSON.stringify(metricsSummary(flat, {})));
  }
});
