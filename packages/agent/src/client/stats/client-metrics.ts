// SPDX-License-Identifier: MPL-2.0
// The nomad.client.* metrics: allocated resources, used resources and allocation counts.

import type { HostStats, Node, TaskResourceUsage } from '@serai/api';
import type { Labels, Metrics } from '#base';
import { combinedMeta, jobLabels } from '#model';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';

// Turns a task's `meta` into metric labels (`telemetry.include_alloc_metadata_in_metrics`).

/** Maximum number of labels that a task's metrics get from its `meta`. Further keys are left out. */
const maxMetaLabels = 32;
/** Maximum length in characters of a metric label's name or value from `meta`. Longer entries are left out. */
const maxMetaLabelLength = 256;

/** Labels that the agent sets, which a job must not be able to forge. */
const reserved =
  /^(__.*|host|job|namespace|parent_id|dispatch_id|periodic_id|task|task_group|alloc_id|quantile|le)$/;

/** Returns the metric labels for the allowed keys of a task's `meta`, or for all keys if none is listed. */
export function metaLabels(meta: Readonly<Record<string, string>>, allowed: readonly string[]): Labels {
  const labels = Object.entries(meta)
    .filter(([key, value]) => Math.max(key.length, value.length) <= maxMetaLabelLength)
    .filter(([key]) => allowed.length === 0 || allowed.includes(key))
    .map(([key, value]) => [key.replace(/\W|^\d|^$/g, '_'), value] as const)
    .filter(([name]) => !reserved.test(name));
  return Object.fromEntries(labels.slice(0, maxMetaLabels));
}

/** Returns the labels that all of a node's metrics have. */
export function nodeLabels(node: Node, status: string, eligibility: string): Labels {
  return {
    node_id: node.ID,
    datacenter: node.Datacenter,
    node_class: node.NodeClass === '' ? 'none' : node.NodeClass,
    node_pool: node.NodePool,
    node_status: status,
    node_scheduling_eligibility: eligibility,
  };
}

/** Sums the CPU (MHz), memory and disk (MB) allocated to unfinished allocations. */
function allocatedResources(runners: readonly AllocRunner[]): {
  cpu: number;
  memory: number;
  maxMemory: number;
  disk: number;
} {
  const sum = { cpu: 0, memory: 0, maxMemory: 0, disk: 0 };
  for (const runner of runners) {
    if (runner.isOver) continue;
    const resources = runner.alloc.AllocatedResources;
    sum.disk += resources?.Shared.DiskMB ?? 0;
    for (const task of Object.values(resources?.Tasks ?? {})) {
      sum.cpu += task.Cpu.CpuShares;
      sum.memory += task.Memory.MemoryMB;
      sum.maxMemory += Math.max(task.Memory.MemoryMaxMB, task.Memory.MemoryMB);
    }
  }
  return sum;
}

/** Publishes the gauges for a node's allocated and unallocated resources. */
export function publishAllocated(
  metrics: Metrics,
  node: Node,
  input: { readonly runners: readonly AllocRunner[]; readonly labels: Labels },
): void {
  const { runners, labels } = input;
  const used = allocatedResources(runners);
  metrics.gauge('nomad.client.allocated.cpu', used.cpu, labels);
  metrics.gauge('nomad.client.allocated.memory', used.memory, labels);
  metrics.gauge('nomad.client.allocated.max_memory', used.maxMemory, labels);
  metrics.gauge('nomad.client.allocated.disk', used.disk, labels);
  const total = node.NodeResources;
  const reserved = node.ReservedResources;
  const free = (all: number | undefined, kept: number | undefined, taken: number): number =>
    (all ?? 0) - (kept ?? 0) - taken;
  metrics.gauge(
    'nomad.client.unallocated.cpu',
    free(total?.Cpu.CpuShares, reserved?.Cpu.CpuShares, used.cpu),
    labels,
  );
  metrics.gauge(
    'nomad.client.unallocated.memory',
    free(total?.Memory.MemoryMB, reserved?.Memory.MemoryMB, used.memory),
    labels,
  );
  metrics.gauge(
    'nomad.client.unallocated.disk',
    free(total?.Disk.DiskMB, reserved?.Disk.DiskMB, used.disk),
    labels,
  );
}

/** Publishes the gauges that count a node's allocations by state. */
export function publishCounts(metrics: Metrics, runners: readonly AllocRunner[], labels: Labels): void {
  const counts = { blocked: 0, migrating: 0, pending: 0, running: 0, terminal: 0 };
  for (const runner of runners) {
    if (runner.isWaiting) counts.blocked += 1;
    else if (runner.isOver) counts.terminal += 1;
    else if (runner.status.status === 'running') counts.running += 1;
    else counts.pending += 1;
  }
  for (const [name, value] of Object.entries(counts))
    metrics.gauge(`nomad.client.allocations.${name}`, value, labels);
}

/** Publishes the host's memory, CPU and disk metrics from a sample that covers this many collection `intervals`. */
export function publishHost(
  metrics: Metrics,
  stats: HostStats,
  { labels, intervals }: { readonly labels: Labels; readonly intervals: number },
): void {
  for (const [name, value] of Object.entries(stats.Memory ?? {}))
    metrics.gauge(`nomad.client.host.memory.${name.toLowerCase()}`, value, labels);
  for (const core of stats.CPU ?? []) {
    const own = { ...labels, cpu: core.CPU };
    metrics.gauge('nomad.client.host.cpu.idle', core.Idle, own);
    metrics.gauge('nomad.client.host.cpu.system', core.System, own);
    metrics.gauge('nomad.client.host.cpu.user', core.User, own);
    metrics.gauge('nomad.client.host.cpu.total', core.TotalPercent, own);
    metrics.gauge('nomad.client.host.cpu.total_percent', core.TotalPercent, own);
    metrics.gauge('nomad.client.host.cpu.total_ticks', core.TotalTicks, own);
    metrics.incr('nomad.client.host.cpu.total_ticks_count', core.TotalTicks * intervals, own);
  }
  for (const disk of stats.DiskStats ?? []) {
    const own = { ...labels, disk: disk.Device };
    metrics.gauge('nomad.client.host.disk.size', disk.Size, own);
    metrics.gauge('nomad.client.host.disk.used', disk.Used, own);
    metrics.gauge('nomad.client.host.disk.available', disk.Available, own);
    metrics.gauge('nomad.client.host.disk.used_percent', disk.UsedPercent, own);
    metrics.gauge('nomad.client.host.disk.inodes_percent', disk.InodesUsedPercent, own);
  }
}

/** The metric name and field for each of a driver's memory measurements. */
const memoryFields = {
  RSS: ['rss', 'RSS'],
  Cache: ['cache', 'Cache'],
  Swap: ['swap', 'Swap'],
  Usage: ['usage', 'Usage'],
  'Max Usage': ['max_usage', 'MaxUsage'],
  'Kernel Usage': ['kernel_usage', 'KernelUsage'],
  'Kernel Max Usage': ['kernel_max_usage', 'KernelMaxUsage'],
} as const;

/** Publishes one task's CPU and memory metrics. */
export function publishTask(
  metrics: Metrics,
  usage: TaskResourceUsage,
  input: {
    readonly runner: AllocRunner;
    readonly task: string;
    /** The number of collection intervals that the sample covers. */
    readonly intervals: number;
    readonly metaKeys?: readonly string[] | undefined;
  },
): void {
  const { alloc } = input.runner;
  const labels = {
    ...(input.metaKeys &&
      alloc.Job &&
      metaLabels(combinedMeta(alloc.Job, alloc.TaskGroup, input.task), input.metaKeys)),
    ...jobLabels(alloc),
    task_group: alloc.TaskGroup,
    alloc_id: alloc.ID,
    task: input.task,
  };
  const resources = alloc.AllocatedResources?.Tasks?.[input.task];
  const cpu = usage.ResourceUsage?.CpuStats;
  if (cpu) {
    metrics.gauge('nomad.client.allocs.cpu.system', cpu.SystemMode, labels);
    metrics.gauge('nomad.client.allocs.cpu.user', cpu.UserMode, labels);
    metrics.gauge('nomad.client.allocs.cpu.total_percent', cpu.Percent, labels);
    metrics.gauge('nomad.client.allocs.cpu.total_ticks', cpu.TotalTicks, labels);
    metrics.gauge('nomad.client.allocs.cpu.throttled_periods', cpu.ThrottledPeriods, labels);
    metrics.gauge('nomad.client.allocs.cpu.throttled_time', cpu.ThrottledTime, labels);
    metrics.incr('nomad.client.allocs.cpu.total_ticks_count', cpu.TotalTicks * input.intervals, labels);
  }
  const memory = usage.ResourceUsage?.MemoryStats;
  for (const measured of memory?.Measured ?? []) {
    const known = Object.hasOwn(memoryFields, measured)
      ? memoryFields[measured as keyof typeof memoryFields]
      : undefined;
    if (known && memory) metrics.gauge(`nomad.client.allocs.memory.${known[0]}`, memory[known[1]], labels);
  }
  if (!resources) return;
  const mib = 1024 * 1024;
  metrics.gauge('nomad.client.allocs.cpu.allocated', resources.Cpu.CpuShares, labels);
  metrics.gauge('nomad.client.allocs.memory.allocated', resources.Memory.MemoryMB * mib, labels);
  if (resources.Memory.MemoryMaxMB > 0)
    metrics.gauge('nomad.client.allocs.memory.max_allocated', resources.Memory.MemoryMaxMB * mib, labels);
}
