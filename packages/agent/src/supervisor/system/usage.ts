// SPDX-License-Identifier: MPL-2.0
// Samples the CPU and memory usage of a task's processes.

import type { Cgroups } from './cgroup.ts';
import { descendantsOf, type ProcStat, readStat, ticksPerSecond } from './proc.ts';

/**
 * Maximum number of a task's processes that are sampled for resource usage, at about 20 µs each. Further ones are
 * ignored, so that a fork bomb can't stall the agent.
 */
const maxProcesses = 1024;

/** The memory usage and CPU time of one process. */
export interface ProcessUsage {
  readonly pid: number;
  readonly rssBytes: number;
  readonly userMs: number;
  readonly systemMs: number;
}

/** The memory usage and CPU time of all of a task's processes. */
export interface TreeUsage {
  readonly processes: readonly ProcessUsage[];
  readonly rssBytes: number;
  /** CPU time since the start, including processes that have exited. */
  readonly userMs: number;
  readonly systemMs: number;
}

/** Samples a task's processes, which are those in its cgroup or else the supervisor's descendants. */
export async function treeUsage(
  task: { readonly supervisorPid: number; readonly cgroup?: string },
  { cgroups, pageBytes }: { cgroups: Cgroups; pageBytes: number },
): Promise<TreeUsage> {
  const inCgroup = task.cgroup === undefined ? [] : await cgroups.pids(task.cgroup);
  const pids =
    inCgroup.length > 0 ? inCgroup.slice(0, maxProcesses) : descendantsOf(task.supervisorPid, maxProcesses);
  const stats = pids.map(readStat).filter((stat) => stat !== undefined);
  const processes = stats.map((stat) => processUsage(stat, pageBytes));
  const cpu =
    (task.cgroup === undefined ? undefined : await cgroups.cpuTime(task.cgroup)) ??
    cpuOfTree(stats, readStat(task.supervisorPid));
  return { processes, rssBytes: processes.reduce((sum, { rssBytes }) => sum + rssBytes, 0), ...cpu };
}

function processUsage(stat: ProcStat, pageBytes: number): ProcessUsage {
  return {
    pid: stat.pid,
    rssBytes: stat.rssPages * pageBytes,
    userMs: ticksToMs(stat.userTicks),
    systemMs: ticksToMs(stat.systemTicks),
  };
}

/** Sums CPU time. An exited process is counted in whichever process reaped it, so the sum never decreases. */
function cpuOfTree(
  stats: readonly ProcStat[],
  supervisor: ProcStat | undefined,
): { userMs: number; systemMs: number } {
  let userTicks = supervisor?.childUserTicks ?? 0;
  let systemTicks = supervisor?.childSystemTicks ?? 0;
  for (const stat of stats) {
    userTicks += stat.userTicks + stat.childUserTicks;
    systemTicks += stat.systemTicks + stat.childSystemTicks;
  }
  return { userMs: ticksToMs(userTicks), systemMs: ticksToMs(systemTicks) };
}

function ticksToMs(ticks: number): number {
  return (ticks * 1000) / ticksPerSecond;
}
