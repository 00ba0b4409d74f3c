// SPDX-License-Identifier: MPL-2.0
// The "Quota Limits" table.

import type { QuotaLimit, QuotaSpec, QuotaUsage } from '@serai/api';
import { unlimitedMemoryMb } from '#model';
import { formatList } from '../../output/ui.ts';

const storageColumns = [
  ['Variables MiB', 'VariablesMB'],
  ['Host Volumes MiB', 'HostVolumesMB'],
  ['Images MiB', 'ImagesMB'],
] as const;

/** Formats a quota's limits and their usage as a table with one row per region. */
export function quotaLimitsText(spec: QuotaSpec, usage: QuotaUsage): string {
  const storage = spec.Limits?.some(({ RegionLimit }) => RegionLimit?.Storage) ? storageColumns : [];
  const rows = (spec.Limits ?? []).map((limit) => {
    const used = usage.Used?.[limit.Hash ?? ''] ?? undefined;
    const cell = (of: (each: QuotaLimit) => number | undefined, unlimitedUsage = Infinity): string =>
      usageCell(of(limit) ?? 0, used && (of(used) ?? 0), unlimitedUsage);
    return [
      limit.Region,
      cell((each) => each.RegionLimit?.CPU),
      cell((each) => each.RegionLimit?.Cores),
      cell((each) => each.RegionLimit?.MemoryMB),
      cell((each) => each.RegionLimit?.MemoryMaxMB, unlimitedMemoryMb),
      cell((each) => each.CountLimit),
      ...storage.map(([, field]) => cell((each) => each.RegionLimit?.Storage?.[field])),
    ];
  });
  const head = ['Region', 'CPU Usage', 'Core Usage', 'Memory Usage', 'Memory Max Usage', 'Count'];
  head.push(...storage.map(([title]) => title));
  return rows.length === 0 ? 'No limits' : formatList([head, ...rows]);
}

/** Formats a cell as `used / limit`. Usage in other regions is `-`. No limit is `inf`, and so is usage from `unlimitedUsage` on. */
function usageCell(allowed: number, used: number | undefined, unlimitedUsage: number): string {
  const usedText = used !== undefined && used >= unlimitedUsage ? 'inf' : String(used ?? '-');
  return `${usedText} / ${allowed === 0 ? 'inf' : Math.max(0, allowed)}`;
}
