// SPDX-License-Identifier: MPL-2.0
// Node runtime metrics, under the names that Nomad dashboards use where the meaning is the same.

import { PerformanceObserver } from 'node:perf_hooks';
import type { Metrics } from '#base';

const nsPerMs = 1e6;

/** Publishes the process's memory use and garbage collection pauses as gauges. */
export class RuntimeMetrics {
  #gcPauseMs = 0;
  readonly #pauses = new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) this.#gcPauseMs += duration;
  });

  /** Starts counting garbage collection pauses, for the life of the process. */
  start(): void {
    this.#pauses.observe({ entryTypes: ['gc'] });
  }

  /** Sets the gauges to their current values. */
  publishTo(metrics: Metrics): void {
    const memory = process.memoryUsage();
    metrics.gauge('nomad.runtime.rss_bytes', memory.rss);
    metrics.gauge('nomad.runtime.heap_bytes', memory.heapUsed);
    metrics.gauge('nomad.runtime.external_bytes', memory.external);
    metrics.gauge('nomad.runtime.alloc_bytes', memory.heapUsed + memory.external);
    metrics.gauge('nomad.runtime.sys_bytes', memory.rss);
    metrics.gauge('nomad.runtime.num_goroutines', process.getActiveResourcesInfo().length);
    metrics.gauge('nomad.runtime.total_gc_pause_ns', Math.round(this.#gcPauseMs * nsPerMs));
  }
}
