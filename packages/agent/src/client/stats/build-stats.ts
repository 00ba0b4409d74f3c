// SPDX-License-Identifier: MPL-2.0
// Builds the components that measure a client's host and allocations.

import type { HostReader } from '../host/host-reader.ts';
import type { ClientOptions } from '../options.ts';
import { HostStatsCollector } from './host-stats.ts';
import { type PublisherDependencies, StatsPublisher } from './publisher.ts';
import { UsageRecorder } from './usage-recorder.ts';

/** Creates a client's host statistics collector, metrics publisher and usage history recorder. */
export function buildStats(
  options: ClientOptions,
  deps: Omit<PublisherDependencies, 'host'> & { readonly host: HostReader },
): {
  readonly hostStats: HostStatsCollector;
  readonly publisher: StatsPublisher;
  readonly usage: UsageRecorder;
} {
  const totalMhz = (): number => deps.node().NodeResources?.Cpu.CpuShares ?? 0;
  const ofHost = { allocDir: options.allocDir, totalMhz, maxAgeMs: options.collectionIntervalMs };
  const hostStats = new HostStatsCollector(ofHost, deps);
  // A separate collector, so that a sample's CPU usage covers the whole time since the previous sample.
  const forHistory = new HostStatsCollector(ofHost, deps);
  const publisher = new StatsPublisher(options, { ...deps, host: hostStats });
  return {
    hostStats,
    publisher,
    usage: new UsageRecorder(options.devMode ? undefined : options.stateDir, {
      ...deps,
      totalMhz,
      runners: () => deps.allocs.runners(),
      hostStats: () => forHistory.cpuAndMemory(),
      onTaskSample: (runner, task, usage) => publisher.recordTask(runner, task, usage),
      onRound: () => publisher.refreshNode(),
    }),
  };
}
