// SPDX-License-Identifier: MPL-2.0
// Samples the host's CPU, memory and disk usage. Percentages cover the time since the previous sample.

import type { HostStats } from '@serai/api';
import { type Clock, parseMountInfo } from '#base';
import type { HostReader } from '../host/host-reader.ts';
import { parseMemInfo } from '../host/meminfo.ts';

type DiskStats = NonNullable<HostStats['AllocDirStats']>;

/** The file system types that are reported as disks. */
const diskTypes: ReadonlySet<string> = new Set(
  'ext2 ext3 ext4 xfs btrfs zfs f2fs reiserfs jfs vfat exfat ntfs bcachefs'.split(' '),
);
/** Maximum number of disks reported in host statistics. Further ones are omitted. */
const maxDisks = 64;
/** Time in milliseconds after which the previous sample is used instead of a new one that waits for a hung disk. */
export const slowSampleMs = 1_000;

/** The allocation directory and total CPU compute that a client needs to sample the host's resource usage. */
export interface HostStatsOptions {
  readonly allocDir: string;
  /** Total compute in MHz, for converting percentages to ticks. */
  readonly totalMhz: () => number;
  /** Time in milliseconds for which `latest` reuses a sample. */
  readonly maxAgeMs: number;
}

/** Samples the host's CPU, memory and disk usage. */
export class HostStatsCollector {
  readonly #options: HostStatsOptions;
  readonly #host: HostReader;
  readonly #clock: Clock;
  #times: ReadonlyMap<string, CpuTimes> = new Map();
  #latest: { readonly stats: HostStats; readonly atMs: number } | undefined;
  #sampling: Promise<HostStats> | undefined;

  constructor(options: HostStatsOptions, dependencies: { readonly host: HostReader; readonly clock: Clock }) {
    this.#options = options;
    this.#host = dependencies.host;
    this.#clock = dependencies.clock;
  }

  /** Returns a recent sample, taking one if necessary. Concurrent callers share it. */
  async latest(): Promise<HostStats> {
    const known = this.#latest;
    if (known && this.#clock.monotonicMs() - known.atMs < this.#options.maxAgeMs) return known.stats;
    this.#sampling ??= new Promise((resolve, reject) => {
      const timer = known && this.#clock.after(slowSampleMs, () => resolve(known.stats));
      void this.collect()
        .finally(() => {
          timer?.cancel();
          this.#sampling = undefined;
        })
        .then(resolve, reject);
    });
    return await this.#sampling;
  }

  async collect(): Promise<HostStats> {
    const atMs = this.#clock.monotonicMs();
    const [load, mounts, uptime, allocDir] = await Promise.all([
      this.cpuAndMemory(),
      this.#host.readText('/proc/self/mountinfo'),
      this.#host.readText('/proc/uptime'),
      this.#diskOf(this.#options.allocDir, '', ''),
    ]);
    const stats: HostStats = {
      Memory: load.Memory,
      CPU: load.CPU,
      DiskStats: await this.#disks(mounts ?? ''),
      AllocDirStats: allocDir ?? null,
      DeviceStats: [],
      Uptime: Math.floor(Number((uptime ?? '').split(' ')[0]) || 0),
      Timestamp: this.#clock.nowNs(),
      CPUTicksConsumed: load.CPUTicksConsumed,
    };
    this.#latest = { stats, atMs };
    return stats;
  }

  /** Takes a sample without the disks. */
  async cpuAndMemory(): Promise<Pick<HostStats, 'Memory' | 'CPU' | 'CPUTicksConsumed'>> {
    const [cpu, memory] = await Promise.all([
      this.#host.readText('/proc/stat'),
      this.#host.readText('/proc/meminfo'),
    ]);
    const cpus = this.#cpus(cpu ?? '');
    const memInfo = parseMemInfo(memory ?? '');
    return {
      Memory: {
        Total: memInfo.total,
        Available: memInfo.available,
        Used: Math.max(0, memInfo.total - memInfo.available),
        Free: memInfo.free,
      },
      CPU: cpus,
      CPUTicksConsumed: cpus.reduce((sum, core) => sum + core.TotalTicks, 0),
    };
  }

  #cpus(text: string): NonNullable<HostStats['CPU']>[number][] {
    const now = parseCpuTimes(text);
    const mhzPerCore = now.size > 0 ? this.#options.totalMhz() / now.size : 0;
    const cpus = [...now].map(([CPU, times]) => {
      const percent = cpuPercent(this.#times.get(CPU), times);
      return {
        CPU,
        User: percent.user,
        System: percent.system,
        Idle: percent.idle,
        TotalPercent: percent.total,
        TotalTicks: (percent.total / 100) * mhzPerCore,
      };
    });
    this.#times = now;
    return cpus;
  }

  async #disks(mountInfo: string): Promise<DiskStats[]> {
    const mounts = parseMountInfo(mountInfo).filter((mount) => diskTypes.has(mount.type));
    const bySource = new Map(mounts.toReversed().map((mount) => [mount.source, mount]));
    const found = await Promise.all(
      [...bySource.values()]
        .slice(0, maxDisks)
        .map((mount) => this.#diskOf(mount.mountPoint, mount.source, mount.mountPoint)),
    );
    return found.flatMap((disk) => disk ?? []);
  }

  async #diskOf(path: string, device: string, mountPoint: string): Promise<DiskStats | undefined> {
    const usage = await this.#host.usage(path);
    if (!usage || usage.size === 0) return undefined;
    const used = usage.size - usage.free;
    const usable = used + usage.available;
    const inodesUsed = usage.inodes - usage.inodesFree;
    return {
      Device: device,
      Mountpoint: mountPoint,
      Size: usage.size,
      Used: used,
      Available: usage.available,
      UsedPercent: usable > 0 ? (used / usable) * 100 : 0,
      InodesUsedPercent: usage.inodes > 0 ? (inodesUsed / usage.inodes) * 100 : 0,
    };
  }
}

/** The cumulative times of one CPU core, in clock ticks. */
interface CpuTimes {
  readonly user: number;
  readonly system: number;
  readonly idle: number;
  readonly total: number;
}

/** Parses /proc/stat into times per core ("cpu0", …), without the total. */
export function parseCpuTimes(text: string): Map<string, CpuTimes> {
  const out = new Map<string, CpuTimes>();
  for (const line of text.split('\n')) {
    const match = /^(cpu\d+)\s+(.*)$/.exec(line);
    if (!match) continue;
    const [user = 0, nice = 0, system = 0, idle = 0, ioWait = 0, irq = 0, softIrq = 0, steal = 0] = (
      match[2] ?? ''
    )
      .split(/\s+/)
      .map(Number);
    out.set(match[1] ?? '', {
      user: user + nice,
      system: system + irq + softIrq,
      idle: idle + ioWait,
      total: user + nice + system + idle + ioWait + irq + softIrq + steal,
    });
  }
  return out;
}

/** Returns CPU usage percentages between two samples, or since boot if there is no earlier one. */
export function cpuPercent(
  before: CpuTimes | undefined,
  now: CpuTimes,
): { user: number; system: number; idle: number; total: number } {
  const span = now.total - (before?.total ?? 0);
  if (span <= 0) return { user: 0, system: 0, idle: 100, total: 0 };
  const share = (key: 'user' | 'system' | 'idle'): number =>
    Math.min(100, Math.max(0, ((now[key] - (before?.[key] ?? 0)) / span) * 100));
  const idle = share('idle');
  return { user: share('user'), system: share('system'), idle, total: 100 - idle };
}
