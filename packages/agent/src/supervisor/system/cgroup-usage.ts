// SPDX-License-Identifier: MPL-2.0
// Parses CPU and memory statistics from cgroup files. Pure.

import { ticksPerSecond } from './proc.ts';

/** The CPU time that a cgroup has spent in user and kernel mode, in milliseconds. */
export interface CpuTimes {
  readonly userMs: number;
  readonly systemMs: number;
}

/** A cgroup's memory statistics in bytes. */
export interface CgroupMemoryUsage {
  /** Everything that counts toward the limit. */
  readonly usage: number;
  readonly maxUsage: number;
  readonly rss: number;
  readonly cache: number;
  readonly swap: number;
  readonly mappedFile: number;
}

/** A cgroup's CPU, memory and throttling statistics. */
export interface CgroupUsage {
  /** Undefined if the controller is not enabled. The same applies to `memory`. */
  readonly cpu: CpuTimes | undefined;
  readonly memory: CgroupMemoryUsage | undefined;
  readonly throttledPeriods: number;
  readonly throttledMs: number;
}

/** The contents of a cgroup's statistics files. A missing file is an empty string. */
export interface CgroupFileContents {
  /** cpu.stat of version 2 */
  readonly cpu: string;
  /** cpuacct.stat and cpu.stat of version 1 */
  readonly legacyCpu: { readonly times: string; readonly limits: string };
  readonly memory: { readonly stat: string; readonly usage: string; readonly max: string };
}

/** Parses the `key number` lines of a cgroup file. */
function parseCounters(text: string): ReadonlyMap<string, number> {
  return new Map([...text.matchAll(/^(\S+) (\d+)$/gm)].map(([, key = '', value]) => [key, Number(value)]));
}

/** Parses CPU times from cgroup v2's cpu.stat. Returns undefined if they are missing. */
export function cpuTimesOf(text: string): CpuTimes | undefined {
  const counters = parseCounters(text);
  const user = counters.get('user_usec');
  const system = counters.get('system_usec');
  return user === undefined || system === undefined
    ? undefined
    : { userMs: user / 1000, systemMs: system / 1000 };
}

/** Parses the statistics files of a v1 or v2 cgroup. */
export function cgroupUsage({ cpu, legacyCpu, memory }: CgroupFileContents): CgroupUsage {
  const limits = parseCounters(legacyCpu.limits === '' ? cpu : legacyCpu.limits);
  const throttledNs = limits.get('throttled_time') ?? (limits.get('throttled_usec') ?? 0) * 1000;
  return {
    cpu: cpuTimesOf(cpu) ?? legacyTimesOf(legacyCpu.times),
    memory: memory.usage === '' ? undefined : memoryOf(memory),
    throttledPeriods: limits.get('nr_throttled') ?? 0,
    throttledMs: throttledNs / 1_000_000,
  };
}

function legacyTimesOf(text: string): CpuTimes | undefined {
  const ticks = parseCounters(text);
  const toMs = (key: string): number => ((ticks.get(key) ?? 0) * 1000) / ticksPerSecond;
  return ticks.size === 0 ? undefined : { userMs: toMs('user'), systemMs: toMs('system') };
}

function memoryOf({ stat, usage, max }: CgroupFileContents['memory']): CgroupMemoryUsage {
  const counters = parseCounters(stat);
  // The names differ between v1 and v2.
  const either = (legacy: string, unified: string): number =>
    counters.get(legacy) ?? counters.get(unified) ?? 0;
  return {
    usage: Number(usage),
    maxUsage: Number(max === '' ? usage : max),
    rss: either('rss', 'anon'),
    cache: either('cache', 'file'),
    swap: either('swap', 'swap'),
    mappedFile: either('mapped_file', 'file_mapped'),
  };
}
