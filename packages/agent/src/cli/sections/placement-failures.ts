// SPDX-License-Identifier: MPL-2.0
// Explains why a task group could not be placed.

import type { AllocMetric, Input, JobSpec } from '@serai/api';
import { isVaultConstraintText, missingDrivers, vaultConstraintAdvice } from '#model';

const entries = (map: Readonly<Record<string, number>> | null): [string, number][] =>
  Object.entries(map ?? {}).sort();

type JobDrivers = Pick<Input<JobSpec>, 'TaskGroups'>;

/**
 * Returns one line for each reason that a placement failed, most general first. `drivers` are those of the group.
 */
export function placementFailures(metric: AllocMetric, drivers: readonly string[] = []): string[] {
  if (metric.WaitingFor) return [`* Dependency: ${metric.WaitingFor.Message}`];
  const lines: string[] = [];
  if (metric.NodesEvaluated === 0) lines.push('* No nodes were eligible for evaluation');
  for (const [dc, count] of entries(metric.NodesAvailable)) {
    if (count > 0) continue;
    const hint =
      dc === dc.toLowerCase()
        ? ''
        : '; names are case-sensitive, and "serai node status" lists the datacenters';
    lines.push(`* No nodes are available in datacenter ${JSON.stringify(dc)}${hint}`);
  }
  for (const [name, count] of entries(metric.ClassFiltered)) {
    lines.push(`* Class ${JSON.stringify(name)}: ${nodes(count)} excluded by filter`);
  }
  for (const [text, count] of entries(metric.ConstraintFiltered)) {
    const isDriver = text === missingDrivers && drivers.length > 0;
    const what = isDriver ? `Driver ${drivers.join(' or ')}` : `Constraint ${JSON.stringify(text)}`;
    lines.push(
      `* ${what}: ${isDriver ? `missing on ${nodes(count)}` : `${nodes(count)} excluded by filter`}`,
    );
    if (isVaultConstraintText(text)) lines.push(`* The group uses Vault: ${vaultConstraintAdvice}`);
  }
  if (metric.NodesExhausted > 0) lines.push(`* Resources exhausted on ${nodes(metric.NodesExhausted)}`);
  for (const [name, count] of entries(metric.ClassExhausted)) {
    lines.push(`* Class ${JSON.stringify(name)} exhausted on ${nodes(count)}`);
  }
  for (const [dimension, count] of entries(metric.DimensionExhausted)) {
    lines.push(`* Dimension ${JSON.stringify(dimension)} exhausted on ${nodes(count)}`);
  }
  for (const quota of metric.QuotaExhausted ?? []) lines.push(`* Quota limit hit ${JSON.stringify(quota)}`);
  if (metric.Surge)
    lines.push(
      '* No capacity for a surge replacement; the old allocation keeps running. Add capacity, or remove surge',
    );
  return lines;
}

function nodes(count: number): string {
  return `${count} nodes`;
}

/** A task group that could not be placed, with the reasons. */
export interface FailedGroup {
  /** `Task Group "web" (failed to place 3 allocations):` */
  readonly title: string;
  readonly reasons: readonly string[];
}

/** Describes the groups that could not be placed, sorted by name. With `job`, the reasons name missing drivers. */
export function failedGroups(
  failed: Readonly<Record<string, AllocMetric>> | null,
  job?: JobDrivers,
  isCompose = false,
): readonly FailedGroup[] {
  return Object.entries(failed ?? {})
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([group, metric]) => {
      const count = metric.CoalescedFailures + 1;
      const what = count === 1 ? '1 allocation' : `${count} allocations`;
      return {
        title: `${isCompose ? 'Service' : 'Task Group'} ${JSON.stringify(group)} (failed to place ${what}):`,
        reasons: placementFailures(metric, groupDrivers(job, group)),
      };
    });
}

/** Returns the distinct task drivers of a group, sorted. */
export function groupDrivers(job: JobDrivers | undefined, groupName: string): readonly string[] {
  const group = (job?.TaskGroups ?? []).find(({ Name }) => Name === groupName);
  return [...new Set((group?.Tasks ?? []).map(({ Driver }) => Driver ?? ''))].sort();
}

/** Whether an evaluation or plan failed to place any task group. */
export function hasPlacementFailures(of: {
  readonly FailedTGAllocs: Readonly<Record<string, unknown>> | null;
}): boolean {
  return Object.keys(of.FailedTGAllocs ?? {}).length > 0;
}
