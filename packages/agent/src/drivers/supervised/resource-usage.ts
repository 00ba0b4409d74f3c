// SPDX-License-Identifier: MPL-2.0
// Converts process and cgroup statistics to the API's resource usage.

import { CpuStats, MemoryStats, make, ResourceUsage, TaskResourceUsage } from '@serai/api';
import type { CgroupUsage, TreeUsage } from '#supervisor';

const measuredCpu = ['System Mode', 'User Mode', 'Percent'] as const;
const measuredMemory = ['RSS', 'Usage'] as const;
/** Names of the statistics that are measured for a task with resource limits. */
const measuredByLimits = {
  cpu: [...measuredCpu, 'Throttled Periods', 'Throttled Time'],
  memory: ['RSS', 'Cache', 'Swap', 'Usage', 'Max Usage'],
} as const;

/** The user and system CPU time that a task's processes have consumed, in milliseconds. */
export interface CpuTime {
  readonly userMs: number;
  readonly systemMs: number;
}

/** A task's CPU time at the previous sample. Usage is reported for the time since then. */
export interface CpuSample extends CpuTime {
  /** Monotonic time. */
  readonly atMs: number;
  readonly byPid: ReadonlyMap<number, CpuTime>;
}

/** The time, previous CPU sample and cgroup data for computing a task's resource usage. */
export interface UsageContext {
  readonly atMs: number;
  /** Unix time. */
  readonly nowNs: number;
  readonly last: CpuSample;
  readonly coreMhz: number;
  /** The cgroup's statistics, for a task with resource limits. */
  readonly limits?: CgroupUsage | undefined;
}

/** Converts a process tree's statistics to resource usage, and returns the CPU sample for the next call. */
export function resourceUsage(
  tree: TreeUsage,
  context: UsageContext,
): { usage: TaskResourceUsage; sample: CpuSample } {
  const { atMs, last, nowNs } = context;
  const elapsedMs = atMs - last.atMs;
  const pids: Record<string, ResourceUsage> = {};
  for (const process of tree.processes) {
    // A new process has used all its CPU time since the last sample.
    const before = last.byPid.get(process.pid) ?? { userMs: 0, systemMs: 0 };
    pids[String(process.pid)] = usageOf(process, { before, elapsedMs, coreMhz: context.coreMhz });
  }
  const own = usageOf(tree, { before: last, elapsedMs, coreMhz: context.coreMhz });
  const total = context.limits ? withLimits(own, context.limits) : own;
  return {
    usage: make(TaskResourceUsage, { ResourceUsage: total, Timestamp: nowNs, Pids: pids }),
    sample: {
      atMs,
      userMs: tree.userMs,
      systemMs: tree.systemMs,
      byPid: new Map(tree.processes.map((process) => [process.pid, process])),
    },
  };
}

function withLimits(
  own: ResourceUsage,
  { memory, throttledMs, throttledPeriods }: CgroupUsage,
): ResourceUsage {
  const nanoseconds = throttledMs * 1_000_000;
  return make(ResourceUsage, {
    CpuStats: make(CpuStats, {
      ...own.CpuStats,
      ThrottledPeriods: throttledPeriods,
      ThrottledTime: nanoseconds,
      Measured: measuredByLimits.cpu,
    }),
    MemoryStats: memory
      ? make(MemoryStats, {
          RSS: memory.rss,
          Cache: memory.cache,
          Swap: memory.swap,
          MappedFile: memory.mappedFile,
          Usage: memory.usage,
          MaxUsage: memory.maxUsage,
          Measured: measuredByLimits.memory,
        })
      : own.MemoryStats,
  });
}

function usageOf(
  now: CpuTime & { readonly rssBytes: number },
  since: { before: CpuTime; elapsedMs: number; coreMhz: number },
): ResourceUsage {
  const percent = (fromMs: number, toMs: number): number =>
    since.elapsedMs <= 0 ? 0 : (Math.max(0, toMs - fromMs) / since.elapsedMs) * 100;
  const user = percent(since.before.userMs, now.userMs);
  const system = percent(since.before.systemMs, now.systemMs);
  return make(ResourceUsage, {
    MemoryStats: make(MemoryStats, { RSS: now.rssBytes, Usage: now.rssBytes, Measured: measuredMemory }),
    CpuStats: make(CpuStats, {
      UserMode: user,
      SystemMode: system,
      Percent: user + system,
      TotalTicks: ((user + system) / 100) * since.coreMhz,
      Measured: measuredCpu,
    }),
  });
}
