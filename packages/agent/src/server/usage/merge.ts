// SPDX-License-Identifier: MPL-2.0
// Merges the usage that nodes report into histories, suggested sizes and rankings. Pure.

import {
  type Allocation,
  type Job,
  type MemoryPoint,
  mergeMemoryPoints,
  sumTrafficPoints,
  type TaskSizing,
  type TrafficPoint,
  type UsageHistory,
  type UsagePoint,
  type UsageRange,
  type UsageRow,
  usageRanges,
} from '@serai/api';
import { AppError } from '#base';
import { jobServices } from '#ingress';
import { taskMemoryLimitMb } from '#model';

/** How long one instance of a task must have been measured before a size is suggested, in seconds. */
const minObservedSeconds = 600;
/** Headroom of a suggested size. Memory gets more, because a task that exceeds it is killed. */
const headroom = { cpu: 1.2, memory: 1.3 } as const;

type Amounts = Omit<UsagePoint, 'Time'>;

/** Adds the CPU, memory, reservations, limits and restarts of `part` to those of `sum`. */
export function addUsage<T extends Amounts>(sum: T | undefined, part: T): T {
  if (!sum) return part;
  return {
    ...sum,
    CPU: sum.CPU + part.CPU,
    MemoryBytes: sum.MemoryBytes + part.MemoryBytes,
    ReservedCPU: sum.ReservedCPU + part.ReservedCPU,
    ReservedMemoryBytes: sum.ReservedMemoryBytes + part.ReservedMemoryBytes,
    Restarts: sum.Restarts + part.Restarts,
    MemoryLimitBytes:
      sum.MemoryLimitBytes && part.MemoryLimitBytes && sum.MemoryLimitBytes + part.MemoryLimitBytes,
  };
}

/** Parses the name of a usage history's period. @throws AppError `invalid` */
export function parseUsageRange(name: string): UsageRange {
  if (name === 'hour' || name === 'day') return name;
  throw new AppError('invalid', `unknown range ${JSON.stringify(name)}: use hour or day`);
}

type Period = Pick<UsageHistory, 'From' | 'Until' | 'StepSeconds'>;

const isInPeriod = ({ From, Until, StepSeconds }: Period, time: number): boolean =>
  time >= From && time < Until && time % StepSeconds === 0;

/** Adds up the usage histories of several nodes. Points outside the period, or between its intervals, are dropped. */
export function mergeUsagePoints(
  points: readonly UsagePoint[],
  range: UsageRange,
  nowMs: number,
): Period & Pick<UsageHistory, 'Points'> {
  const { stepSeconds: step, points: count } = usageRanges[range];
  const Until = (Math.floor(nowMs / 1000 / step) + 1) * step;
  const period = { From: Until - count * step, Until, StepSeconds: step };
  const sums = new Map<number, UsagePoint>();
  for (const point of points)
    if (isInPeriod(period, point.Time)) sums.set(point.Time, addUsage(sums.get(point.Time), point));
  return { ...period, Points: [...sums.values()].sort((a, b) => a.Time - b.Time) };
}

/** Merges what several nodes report about the memory and the requests of a job's groups. */
export function mergeGroupPoints(
  job: Job,
  period: Period,
  { memory, traffic }: { readonly memory: readonly MemoryPoint[]; readonly traffic: readonly TrafficPoint[] },
): { readonly Memory: MemoryPoint[]; readonly Traffic: TrafficPoint[] } {
  const groups = new Set(job.TaskGroups?.map(({ Name }) => Name));
  const groupOf = new Map(jobServices(job).map(({ service, group }) => [service.Name, group.Name]));
  const requests = traffic
    .filter(({ Time }) => isInPeriod(period, Time))
    .map((point) => ({ ...point, Group: groupOf.get(point.Service) ?? '' }));
  return {
    Memory: mergeMemoryPoints(
      memory.filter(({ Group, Time }) => groups.has(Group) && isInPeriod(period, Time)),
    ),
    Traffic: sumTrafficPoints(requests, ({ Service }) => Service),
  };
}

const roundUp = (value: number, unit: number): number => Math.max(1, Math.ceil(value / unit)) * unit;

/** Compares each task of a job with the most that one of its instances used, and suggests a reservation. */
export function suggestTaskSizes(
  job: Job,
  instances: readonly TaskSizing[],
  allocs: readonly Allocation[] = [],
): TaskSizing[] {
  // The scheduler decides whether `memory_max` applies, so the limit is read from an allocation.
  const newest = new Map(
    allocs.toSorted((a, b) => a.CreateIndex - b.CreateIndex).map((each) => [each.TaskGroup, each]),
  );
  const byTask = Map.groupBy(instances, ({ Group, Task }) => JSON.stringify([Group, Task]));
  return (job.TaskGroups ?? []).flatMap(({ Name: Group, Tasks }) =>
    (Tasks ?? []).map((task) => {
      const { Name: Task, Resources: reserved } = task;
      const alloc = newest.get(Group);
      const measured = byTask.get(JSON.stringify([Group, Task])) ?? [];
      const most = (field: 'CPU' | 'PeakMemoryBytes' | 'ObservedSeconds', of = measured): number =>
        of.reduce((highest, instance) => Math.max(highest, instance[field]), 0);
      // The CPU usage of an instance that has just started is not typical.
      const settled = measured.filter(({ ObservedSeconds }) => ObservedSeconds >= minObservedSeconds);
      const isKnown = settled.length > 0;
      const CPU = most('CPU', isKnown ? settled : measured);
      const PeakMemoryBytes = most('PeakMemoryBytes');
      const ReservedCPU = reserved?.CPU ?? 0;
      return {
        Group,
        Task,
        ObservedSeconds: most('ObservedSeconds'),
        CPU,
        PeakMemoryBytes,
        ReservedCPU,
        ReservedMemoryMB: reserved?.MemoryMB ?? 0,
        MemoryLimitMB: alloc ? taskMemoryLimitMb(alloc, task) : 0,
        // A task with `cores` reserves no MHz.
        SuggestedCPU: isKnown && ReservedCPU > 0 ? roundUp(CPU * headroom.cpu, 25) : 0,
        SuggestedMemoryMB: isKnown ? roundUp((PeakMemoryBytes / 2 ** 20) * headroom.memory, 16) : 0,
      };
    }),
  );
}

const share = (used: number, reserved: number): number => (reserved > 0 ? used / reserved : 0);
const sortKeys = new Map<string, (row: UsageRow) => number>([
  ['memory', (row) => row.MemoryBytes],
  ['memory-percent', (row) => share(row.MemoryBytes, row.ReservedMemoryBytes)],
  ['cpu', (row) => row.CPU],
  ['cpu-percent', (row) => share(row.CPU, row.ReservedCPU)],
  ['restarts', (row) => row.Restarts],
]);

/** Returns the comparison that sorts usage rows by this key, highest first. @throws AppError `invalid` */
export function usageOrder(sort: string, reverse: boolean): (a: UsageRow, b: UsageRow) => number {
  const key = sortKeys.get(sort);
  if (!key)
    throw new AppError(
      'invalid',
      `unknown sort ${JSON.stringify(sort)}: use ${[...sortKeys.keys()].join(', ')}`,
    );
  return (a, b) =>
    (reverse ? key(a) - key(b) : key(b) - key(a)) || (a.Name < b.Name ? -1 : Number(a.Name > b.Name));
}
