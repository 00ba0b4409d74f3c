// SPDX-License-Identifier: MPL-2.0
// Computes the resource usage of a quota's namespaces, and whether more fits within its limits.

import type { Allocation, QuotaLimit, QuotaSpec } from '@serai/api';
import { findTaskGroup, isTerminal } from './alloc.ts';
import { allocResourcesTotal, type ComparableResources, unlimitedMemoryMb } from './resources.ts';
import { maxDescriptionLength } from './validate/namespaces-and-pools.ts';

/** The fields of an allocation that determine what it counts against a quota. */
type CountedAlloc = Pick<
  Allocation,
  'DesiredStatus' | 'ClientStatus' | 'AllocatedResources' | 'Job' | 'TaskGroup'
>;

/** Resource usage counted against a quota: CPU in MHz, memory in MiB, and `count` in allocations. */
export interface QuotaUsage {
  readonly cpu: number;
  readonly cores: number;
  readonly memoryMb: number;
  readonly memoryMaxMb: number;
  readonly count: number;
}

/** A quota usage of zero in every dimension. */
export const noQuotaUsage: QuotaUsage = { cpu: 0, cores: 0, memoryMb: 0, memoryMaxMb: 0, count: 0 };

/** Adds `b` to the quota usage `a`, or subtracts it with sign -1. */
export function addQuotaUsage(a: QuotaUsage, b: QuotaUsage, sign: 1 | -1 = 1): QuotaUsage {
  return {
    cpu: a.cpu + sign * b.cpu,
    cores: a.cores + sign * b.cores,
    memoryMb: a.memoryMb + sign * b.memoryMb,
    memoryMaxMb: a.memoryMaxMb + sign * b.memoryMaxMb,
    count: a.count + sign * b.count,
  };
}

/** Returns the quota usage of one allocation with these resources. */
export function quotaUsageOf(total: ComparableResources): QuotaUsage {
  return {
    cpu: total.cpuShares,
    cores: total.cores.length,
    memoryMb: total.memoryMb,
    memoryMaxMb: total.memoryMaxMb,
    count: 1,
  };
}

/**
 * Returns an allocation's quota usage. A terminal one uses nothing, and neither does one that is about to stop, which
 * frees capacity for its replacement.
 */
export function allocQuotaUsage(alloc: CountedAlloc): QuotaUsage {
  return isTerminal(alloc) && !mayLinger(alloc) ? noQuotaUsage : quotaUsageOf(allocResourcesTotal(alloc));
}

/** Maximum shutdown delay in milliseconds for which a stopping allocation no longer counts against its quota. */
const maxUncountedDelayMs = 30_000;

/** Whether a stopped allocation's job can keep its tasks running, with a shutdown delay or a poststop task. */
export function mayLinger(alloc: CountedAlloc): boolean {
  if (alloc.ClientStatus !== 'running' && alloc.ClientStatus !== 'pending') return false;
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  const tasks = group?.Tasks ?? [];
  const delayNs = tasks.reduce((sum, task) => sum + task.ShutdownDelay, group?.ShutdownDelay ?? 0);
  return delayNs > maxUncountedDelayMs * 1e6 || tasks.some((task) => task.Lifecycle?.Hook === 'poststop');
}

/** Returns a quota's limit for a region, if it has one. */
export function quotaLimitOf(spec: QuotaSpec, region: string): QuotaLimit | undefined {
  return spec.Limits?.find((limit) => limit.Region === region);
}

interface Dimension {
  readonly name: string;
  readonly used: keyof QuotaUsage;
  /** 0 means unlimited, and a negative limit allows nothing. */
  readonly limit: (limit: QuotaLimit) => number;
}

const dimensions: readonly Dimension[] = [
  { name: 'cpu', used: 'cpu', limit: (limit) => limit.RegionLimit?.CPU ?? 0 },
  { name: 'cores', used: 'cores', limit: (limit) => limit.RegionLimit?.Cores ?? 0 },
  { name: 'memory', used: 'memoryMb', limit: (limit) => limit.RegionLimit?.MemoryMB ?? 0 },
  { name: 'memory_max', used: 'memoryMaxMb', limit: (limit) => limit.RegionLimit?.MemoryMaxMB ?? 0 },
  { name: 'count', used: 'count', limit: (limit) => limit.CountLimit ?? 0 },
];

/**
 * Returns a message such as `memory exhausted (768 needed > 512 limit)` for each quota dimension in which `more` does
 * not fit.
 */
export function quotaExhausted(limit: QuotaLimit, used: QuotaUsage, more: QuotaUsage): string[] {
  return dimensions.flatMap(({ name, used: key, limit: limitOf }) => {
    const allowed = Math.max(0, limitOf(limit));
    const needed = used[key] + more[key];
    if (more[key] <= 0 || limitOf(limit) === 0 || needed <= allowed) return [];
    if (key === 'memoryMaxMb' && needed >= unlimitedMemoryMb)
      return [`${name} exhausted (a task without a memory limit exceeds the ${allowed} limit)`];
    return [`${name} exhausted (${needed} needed > ${allowed} limit)`];
  });
}

/** Whether quota usage dropped in any dimension, so that something may now fit. */
export function hasQuotaUsageDropped(before: QuotaUsage, after: QuotaUsage): boolean {
  return dimensions.some(({ used }) => after[used] < before[used]);
}

/** Validates a quota specification and returns the error messages. */
export function validateQuota(quota: QuotaSpec): string[] {
  const errors: string[] = [];
  if (!/^[a-zA-Z0-9-]{1,128}$/.test(quota.Name))
    errors.push(`invalid name ${JSON.stringify(quota.Name)}: 1 to 128 letters, digits and dashes`);
  if (quota.Description.length > maxDescriptionLength)
    errors.push(`description longer than ${maxDescriptionLength}`);
  const regions = new Set<string>();
  for (const limit of quota.Limits ?? []) {
    if (limit.Region === '') errors.push('a limit without a region');
    if (regions.has(limit.Region))
      errors.push(`more than one limit for region ${JSON.stringify(limit.Region)}`);
    regions.add(limit.Region);
    if (limit.VariablesLimit)
      errors.push('variables_limit is not supported: set "variables" in the storage block of region_limit');
  }
  if (regions.size === 0) errors.push('a quota needs at least one limit');
  return errors;
}

/** Returns a warning for each limit of a quota that is accepted but has no effect. */
export function quotaWarnings({ Limits }: QuotaSpec): string[] {
  return (Limits ?? [])
    .filter(({ RegionLimit }) => RegionLimit?.NodePools?.length)
    .map(
      ({ Region }) =>
        `NodePools is not enforced: only the limits of the whole region ${JSON.stringify(Region)} apply. Remove it`,
    );
}
