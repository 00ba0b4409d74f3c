// SPDX-License-Identifier: MPL-2.0
// Publishes a client's gauges when the metrics are read, at most once per collection interval.

import type { HostStats, Node, TaskResourceUsage } from '@serai/api';
import { AppError, type Clock, type Labels, type Logger, type Metrics, TaskSet } from '#base';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import type { Allocs } from '../allocs/allocs.ts';
import type { ClientOptions } from '../options.ts';
import { nodeLabels, publishAllocated, publishCounts, publishHost, publishTask } from './client-metrics.ts';
import type { HostStatsCollector } from './host-stats.ts';

/**
 * Time in milliseconds for which a finished allocation's counters are kept, so that a scraper sees their final values.
 */
export const endedCountersMs = 120_000;
/** Maximum number of tasks that one read of the metrics samples at the same time. */
const maxTaskSamplesAtOnce = 8;

/** The host statistics, allocations and node status from which a client publishes its metrics. */
export interface PublisherDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly host: HostStatsCollector;
  readonly allocs: Allocs;
  readonly node: () => Node;
  readonly status: () => { readonly nodeStatus: string; readonly eligibility: string };
}

/** Samples statistics and publishes the client's metrics when they are read. */
export class StatsPublisher {
  readonly #options: ClientOptions;
  readonly #deps: PublisherDependencies;
  readonly #work: TaskSet;
  /** When each finished allocation that still has counters was first seen as finished. */
  #ended = new Map<string, number>();
  /** The last published sample of the host. */
  #hostSample: { readonly stats: HostStats; readonly atMs: number } | undefined;
  /** When each task's last sample was published. */
  readonly #publishedMs = new WeakMap<object, number>();
  /** The tasks that are being sampled. */
  readonly #sampling = new WeakMap<object, { readonly done: Promise<void>; readonly sinceMs: number }>();
  #startedMs = 0;
  /** Until this time, reads get the gauges that an earlier read has published. */
  #freshUntilMs = Number.NEGATIVE_INFINITY;
  #unregister: (() => void) | undefined;

  constructor(options: ClientOptions, dependencies: PublisherDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    const { clock, metrics } = this.#deps;
    this.#startedMs = clock.monotonicMs();
    this.#unregister = metrics.onRead(async () => {
      if (clock.monotonicMs() < this.#freshUntilMs) return;
      await Promise.all([this.#publishNode(), this.#publishTasks()]);
      // Counted from the end, so that the samples just taken have expired by then too.
      this.#freshUntilMs = clock.monotonicMs() + this.#options.collectionIntervalMs;
    });
    this.refreshNode();
  }
  async stop(): Promise<void> {
    this.#unregister?.();
    await this.#work.stop();
  }

  /**
   * Samples the host in the background, and removes outdated series. Call it now and then, so that without readers no
   * series pile up, and the host's next CPU percentages cover only the recent past.
   */
  refreshNode(): void {
    this.#work.run('statistics', () => this.#publishNode());
  }

  /** Publishes a sample of a task, whoever took it. */
  recordTask(runner: AllocRunner, name: string, usage: TaskResourceUsage): void {
    const { metrics, clock } = this.#deps;
    const { publishAllocationMetrics, collectionIntervalMs, metricMetaKeys: metaKeys } = this.#options;
    const task = runner.tasks.get(name);
    if (!publishAllocationMetrics || !task || runner.isOver) return;
    const nowMs = clock.monotonicMs();
    const runningMs = Math.max(0, clock.nowMs() - Date.parse(task.state.StartedAt));
    const coveredMs = Math.min(runningMs, nowMs - (this.#publishedMs.get(task) ?? this.#startedMs));
    this.#publishedMs.set(task, nowMs);
    publishTask(metrics, usage, {
      runner,
      task: name,
      metaKeys,
      intervals: coveredMs / collectionIntervalMs,
    });
  }

  /** Removes series with outdated node labels, and those of finished allocations. */
  #forget(labels: Labels, live: ReadonlySet<string>): void {
    const { metrics, clock } = this.#deps;
    const own = Object.entries(labels);
    const nowMs = clock.monotonicMs();
    const before = this.#ended;
    this.#ended = new Map();
    metrics.remove(({ name, labels: old }, kind) => {
      if (!name.startsWith('nomad.client.')) return false;
      const allocId = old['alloc_id'];
      if (allocId === undefined)
        return (
          kind === 'gauge' &&
          old['node_status'] !== undefined &&
          own.some(([key, value]) => old[key] !== value)
        );
      if (live.has(allocId)) return false;
      if (kind === 'gauge') return true;
      const sinceMs = before.get(allocId) ?? nowMs;
      if (nowMs - sinceMs >= endedCountersMs) return true;
      this.#ended.set(allocId, sinceMs);
      return false;
    });
  }

  async #publishNode(): Promise<void> {
    const { metrics, host, allocs, node, status, clock } = this.#deps;
    const { publishNodeMetrics, collectionIntervalMs } = this.#options;
    const stats = await host.latest();
    const runners = allocs.runners();
    const current = node();
    const labels = nodeLabels(current, status().nodeStatus, status().eligibility);
    this.#forget(labels, new Set(runners.filter(({ isOver }) => !isOver).map(({ id }) => id)));
    publishCounts(metrics, runners, labels);
    metrics.gauge('nomad.client.uptime', stats.Uptime, labels);
    if (!publishNodeMetrics) return;
    publishAllocated(metrics, current, { runners, labels });
    const before = this.#hostSample;
    const atMs = before?.stats === stats ? before.atMs : clock.monotonicMs();
    this.#hostSample = { stats, atMs };
    publishHost(metrics, stats, {
      labels,
      intervals: (atMs - (before?.atMs ?? atMs)) / collectionIntervalMs,
    });
  }

  async #publishTasks(): Promise<void> {
    if (!this.#options.publishAllocationMetrics) return;
    const live = this.#deps.allocs.runners().filter(({ isOver }) => !isOver);
    const queue = live
      .flatMap((runner) => [...runner.tasks.keys()].map((name) => ({ runner, name })))
      .values();
    const worker = async (): Promise<void> => {
      for (const { runner, name } of queue) await this.#sampleTask(runner, name);
    };
    await Promise.all(Array.from({ length: maxTaskSamplesAtOnce }, worker));
  }

  /** Samples a task unless that was done recently. A driver that hangs is not asked again, and delays no later read. */
  async #sampleTask(runner: AllocRunner, name: string): Promise<void> {
    const { clock, log } = this.#deps;
    const task = runner.task(name);
    const nowMs = clock.monotonicMs();
    const isRecent = (atMs: number | undefined): boolean =>
      atMs !== undefined && nowMs - atMs < this.#options.collectionIntervalMs;
    if (isRecent(this.#publishedMs.get(task))) return;
    const running = this.#sampling.get(task);
    if (running) {
      if (isRecent(running.sinceMs)) await running.done;
      return;
    }
    const done = task
      .stats()
      .then((usage) => {
        if (usage) this.recordTask(runner, name, usage);
      })
      .catch((error: unknown) => {
        if (AppError.from(error).code !== 'not-found')
          log.debug('task statistics failed', { alloc_id: runner.id, task: name, error });
      })
      .finally(() => this.#sampling.delete(task));
    this.#sampling.set(task, { done, sinceMs: nowMs });
    await done;
  }
}
