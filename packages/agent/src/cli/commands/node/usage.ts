// SPDX-License-Identifier: MPL-2.0
// Output sections of `node status` for allocated and used resources.

import { type Allocation, ApiError, type HostStats, routes } from '@serai/api';
import {
  allocResourcesTotal,
  deviceKey,
  deviceKind,
  devicesInUse,
  isTerminal,
  nodeAvailableResources,
} from '#model';
import type { Api } from '../../connection/api.ts';
import { formatBytes } from '../../output/format.ts';
import { formatKeyValue, formatList, heading } from '../../output/ui.ts';
import type { Ui } from '../../terminal.ts';
import type { NodeDetails } from './sections.ts';

const bytesPerMiB = 1024 * 1024;

/** Maximum number of concurrent requests for the resource usage of a node's allocations. Further ones wait. */
const maxRequests = 8;

/** Fetches a node's host statistics. Returns undefined if the node is unreachable. */
export function fetchHostStats(api: Api, id: string): Promise<HostStats | undefined> {
  return orUnreachable(api.client.value(routes.client.stats, { query: { node_id: id } }));
}

async function orUnreachable<T>(response: Promise<T>): Promise<T | undefined> {
  try {
    return await response;
  } catch (error) {
    if (error instanceof ApiError) return undefined;
    throw error;
  }
}

/**
 * Formats the "Allocated Resources" section of `node status`, counted as the scheduler counts. Imports the counting
 * code lazily.
 */
export function allocatedResourcesText(node: NodeDetails, allocs: readonly Allocation[], ui: Ui): string {
  const total = nodeAvailableResources(node);
  const used = allocs.filter((alloc) => !isTerminal(alloc)).map(allocResourcesTotal);
  const sum = (pick: (one: (typeof used)[number]) => number): number =>
    used.reduce((all, one) => all + pick(one), 0);
  const mib = (value: number): string => formatBytes(value * bytesPerMiB);
  const table = formatList([
    ['CPU', 'Memory', 'Disk'],
    [
      `${sum((one) => one.cpuShares)}/${total.cpuShares} MHz`,
      `${mib(sum((one) => one.memoryMb))}/${mib(total.memoryMb)}`,
      `${mib(sum((one) => one.diskMb))}/${mib(total.diskMb)}`,
    ],
  ]);
  return `${heading(ui, 'Allocated Resources')}\n${table}`;
}

/** Formats the "Devices" section of `node status`, or '' if the node has none. */
export function devicesText(node: NodeDetails, allocs: readonly Allocation[], ui: Ui): string {
  const kinds = node.NodeResources?.Devices ?? [];
  if (kinds.length === 0) return '';
  const held = devicesInUse(allocs);
  const rows = kinds.map((kind) => {
    const instances = kind.Instances ?? [];
    const used = instances.filter(({ ID }) => held.has(deviceKey(kind, ID))).length;
    return [deviceKind(kind), `${used}/${instances.length}`, instances.map(({ ID }) => ID).join(', ')];
  });
  return `${heading(ui, 'Devices')}\n${formatList([['Device', 'In Use', 'IDs'], ...rows])}`;
}

/** Formats the "Allocation Resource Utilization" section: the current usage of a node's running allocations. */
export async function allocUsageText(
  api: Api,
  of: { readonly node: NodeDetails; readonly allocs: readonly Allocation[]; readonly ui: Ui },
): Promise<string> {
  const { node, allocs, ui } = of;
  const total = nodeAvailableResources(node);
  const running = allocs.filter((alloc) => alloc.ClientStatus === 'running');
  let ticks = 0;
  let memory = 0;
  for (let i = 0; i < running.length; i += maxRequests) {
    const usages = running
      .slice(i, i + maxRequests)
      .map(({ ID: id }) => orUnreachable(api.client.value(routes.client.allocStats, { params: { id } })));
    for (const usage of await Promise.all(usages)) {
      ticks += usage?.ResourceUsage?.CpuStats?.TotalTicks ?? 0;
      const { MemoryStats } = usage?.ResourceUsage ?? {};
      memory += MemoryStats ? MemoryStats.Usage || MemoryStats.RSS : 0;
    }
  }
  const table = formatList([
    ['CPU', 'Memory'],
    [
      `${Math.round(ticks)}/${total.cpuShares} MHz`,
      `${formatBytes(memory)}/${formatBytes(total.memoryMb * bytesPerMiB)}`,
    ],
  ]);
  return `${heading(ui, 'Allocation Resource Utilization')}\n${table}`;
}

/** Formats the "Host Resource Utilization" section of `node status`. */
export function hostUsageText(stats: HostStats, node: NodeDetails, ui: Ui): string {
  const { Memory: memory, AllocDirStats: disk } = stats;
  const table = formatList([
    ['CPU', 'Memory', 'Disk'],
    [
      `${Math.round(stats.CPUTicksConsumed)}/${node.NodeResources?.Cpu?.CpuShares ?? 0} MHz`,
      memory ? `${formatBytes(memory.Used)}/${formatBytes(memory.Total)}` : 'unknown',
      disk ? `${formatBytes(disk.Used)}/${formatBytes(disk.Size)}` : 'unknown',
    ],
  ]);
  return `${heading(ui, 'Host Resource Utilization')}\n${table}`;
}

/** Formats the per-CPU, memory and per-disk statistics of `node status -stats`. */
export function hostDetailText(stats: HostStats, ui: Ui): string {
  const percent = (value: number): string => `${value.toFixed(2)}%`;
  const cpus = (stats.CPU ?? []).map((cpu) =>
    formatKeyValue([
      ['CPU', cpu.CPU],
      ['User', percent(cpu.User)],
      ['System', percent(cpu.System)],
      ['Idle', percent(cpu.Idle)],
    ]),
  );
  const disks = (stats.DiskStats ?? []).map((disk) =>
    formatKeyValue([
      ['Device', disk.Device],
      ['MountPoint', disk.Mountpoint],
      ['Size', formatBytes(disk.Size)],
      ['Used', formatBytes(disk.Used)],
      ['Available', formatBytes(disk.Available)],
      ['Used Percent', percent(disk.UsedPercent)],
      ['Inodes Percent', percent(disk.InodesUsedPercent)],
    ]),
  );
  const memory = stats.Memory
    ? formatKeyValue([
        ['Total', formatBytes(stats.Memory.Total)],
        ['Available', formatBytes(stats.Memory.Available)],
        ['Used', formatBytes(stats.Memory.Used)],
        ['Free', formatBytes(stats.Memory.Free)],
      ])
    : 'unknown';
  return [
    `${heading(ui, 'CPU Stats')}\n${cpus.join('\n\n')}`,
    `${heading(ui, 'Memory Stats')}\n${memory}`,
    ...(disks.length === 0 ? [] : [`${heading(ui, 'Disk Stats')}\n${disks.join('\n\n')}`]),
  ].join('\n\n');
}
