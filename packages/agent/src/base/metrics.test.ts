// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { nullLogger } from './log.ts';
import { collectTimeoutMs, MetricsRegistry, maxSeries, reservedAgentSeries } from './metrics.ts';

test('the agent can add its own metrics however many allocation series exist', () => {
  const metrics = new MetricsRegistry({ nowMs: () => 0 });
  for (let i = 0; i < maxSeries + 10; i++) {
    metrics.incr('nomad.client.allocs.running', 1, { alloc_id: `a${i}`, job: 'web' });
    metrics.sample('nomad.client.allocs.took', 1, { alloc_id: `a${i}` });
    metrics.gauge('nomad.client.allocs.cpu', 1, { alloc_id: `a${i}` });
  }
  metrics.incr('nomad.acl.denied');
  metrics.sample('nomad.http.request', 1);
  metrics.gauge('nomad.client.uptime', 1);
  const { counters, samples, gauges } = metrics.totals();
  for (const table of [counters, samples, gauges])
    assert.equal(table.length, maxSeries - reservedAgentSeries + 1);
});

test('removing series frees capacity for new ones', () => {
  const metrics = new MetricsRegistry({ nowMs: () => 0 });
  for (let i = 0; i < maxSeries; i++) metrics.incr('runs', 1, { alloc_id: `a${i}` });
  metrics.remove(({ labels }, kind) => kind === 'total' && labels['alloc_id'] !== 'a7');
  metrics.incr('runs', 1, { alloc_id: 'new' });
  assert.deepEqual(
    metrics.totals().counters.map(({ labels }) => labels['alloc_id']),
    ['a7', 'new'],
  );
});

test('gauges are collected on demand, even if another collector fails or hangs', async () => {
  const clock = new VirtualClock();
  const metrics = new MetricsRegistry({ nowMs: () => 0 });
  let calls = 0;
  metrics.onRead(() => assert.fail('broken'));
  const unregisterHung = metrics.onRead(() => new Promise<void>(() => {}));
  metrics.onRead(() => metrics.gauge('calls', ++calls));
  assert.equal(calls, 0);
  const collected = metrics.collect({ clock, log: nullLogger });
  await clock.advance(collectTimeoutMs);
  await collected;
  unregisterHung();
  await metrics.collect({ clock, log: nullLogger });
  assert.equal(metrics.totals().gauges[0]?.value, 2);
});
