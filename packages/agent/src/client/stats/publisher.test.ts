// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { CpuStats, make, ResourceUsage, TaskResourceUsage } from '@serai/api';
import { collectTimeoutMs, MetricsRegistry, nullLogger } from '#base';
import { mockAlloc, mockNode, VirtualClock } from '#testing';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import type { Allocs } from '../allocs/allocs.ts';
import type { ClientOptions } from '../options.ts';
import type { HostStatsCollector } from './host-stats.ts';
import { endedCountersMs, StatsPublisher } from './publisher.ts';

/** Starts a publisher for one allocation whose task uses 100 MHz. */
async function setUp(t: TestContext) {
  const clock = new VirtualClock();
  const metrics = new MetricsRegistry({ nowMs: () => clock.nowMs() });
  const alloc = mockAlloc();
  const usage = make(TaskResourceUsage, {
    ResourceUsage: make(ResourceUsage, { CpuStats: make(CpuStats, { TotalTicks: 100 }) }),
  });
  const task = { state: { StartedAt: clock.nowIso() }, stats: t.mock.fn(async () => usage) };
  const runner = {
    id: alloc.ID,
    alloc,
    isOver: false,
    isWaiting: false,
    status: { status: 'running' },
    tasks: new Map([['web', task]]),
    task: () => task,
  };
  const publisher = new StatsPublisher(
    {
      collectionIntervalMs: 1_000,
      publishAllocationMetrics: true,
      publishNodeMetrics: false,
    } as ClientOptions,
    {
      clock,
      metrics,
      log: nullLogger,
      host: { latest: async () => ({}) } as unknown as HostStatsCollector,
      allocs: { runners: () => [runner as unknown as AllocRunner] } as unknown as Allocs,
      node: () => mockNode(),
      status: () => ({ nodeStatus: 'ready', eligibility: 'eligible' }),
    },
  );
  t.after(() => publisher.stop());
  await publisher.start();
  const read = (): Promise<void> => metrics.collect({ clock, log: nullLogger });
  return { clock, metrics, alloc, runner, task, publisher, read };
}

test('tasks are sampled only for a read, and their counter covers the time between reads', async (t) => {
  const { clock, metrics, task, read } = await setUp(t);
  await clock.advance(15_000);
  assert.equal(task.stats.mock.callCount(), 0);
  await Promise.all([read(), read()]);
  await read();
  assert.equal(task.stats.mock.callCount(), 1);
  await clock.advance(5_000);
  await read();
  const ticks = metrics.totals().counters.find(({ name }) => name.endsWith('.total_ticks_count'));
  assert.equal(ticks?.sum, 20 * 100);
});

test('reads within one collection interval reuse the gauges, without a timer', async (t) => {
  const { clock, metrics, runner, read } = await setUp(t);
  const runningAfter = async (ms: number): Promise<number | undefined> => {
    await clock.advance(ms);
    await read();
    return metrics.totals().gauges.find(({ name }) => name === 'nomad.client.allocations.running')?.value;
  };
  assert.equal(await runningAfter(0), 1);
  assert.equal(clock.pendingTimers, 0);
  runner.isOver = true;
  assert.equal(await runningAfter(999), 1);
  assert.equal(await runningAfter(1), 0);
});

test('a hung driver delays only the first read', async (t) => {
  const { clock, task, read } = await setUp(t);
  task.stats.mock.mockImplementation(() => new Promise<never>(() => {}));
  const first = read();
  await clock.advance(collectTimeoutMs);
  await first;
  await read();
  assert.equal(task.stats.mock.callCount(), 1);
});

test("an allocation's series are removed when it ends, and its counters only after they could be scraped", async (t) => {
  const { clock, metrics, alloc, runner, publisher } = await setUp(t);
  const refreshAfter = async (ms: number): Promise<void> => {
    await clock.advance(ms);
    publisher.refreshNode();
    await clock.advance(1);
  };
  const labels = { alloc_id: alloc.ID, job: alloc.JobID };
  const known = (): string[] => {
    const { gauges, counters } = metrics.totals();
    return [...gauges, ...counters]
      .filter((each) => each.labels['alloc_id'] === alloc.ID)
      .map(({ name }) => name);
  };
  metrics.gauge('nomad.client.allocs.cpu.user', 1, labels);
  metrics.incr('nomad.client.allocs.complete', 1, labels);
  await refreshAfter(endedCountersMs * 2);
  assert.deepEqual(known(), ['nomad.client.allocs.cpu.user', 'nomad.client.allocs.complete']);
  runner.isOver = true;
  await refreshAfter(1_000);
  assert.deepEqual(known(), ['nomad.client.allocs.complete']);
  await refreshAfter(endedCountersMs + 1_000);
  assert.deepEqual(known(), []);
});
