// SPDX-License-Identifier: MPL-2.0
// Recorded CPU usage, memory usage and restarts of allocations, jobs and nodes, and jobs' requests. Not in Nomad.

import { int, list, opt, type Static, str, struct } from '../schema.ts';

/** The periods that a usage history can cover, each with its resolution and number of points. */
export const usageRanges = {
  hour: { stepSeconds: 20, points: 180 },
  day: { stepSeconds: 300, points: 288 },
} as const;
/** The name of a period that a usage history covers. */
export type UsageRange = keyof typeof usageRanges;

/** CPU is in MHz. For a node, the reserved amounts are its capacity. */
const amounts = {
  CPU: int,
  MemoryBytes: int,
  ReservedCPU: int,
  ReservedMemoryBytes: int,
  Restarts: int,
  /** The sum of the limits at which its tasks are killed. 0 if one has none. */
  MemoryLimitBytes: int,
};

/** The average CPU, peak memory and task restarts of the interval that starts at Time, in Unix seconds. */
export const UsagePoint = struct('UsagePoint', { Time: int, ...amounts });
export interface UsagePoint extends Static<typeof UsagePoint> {}

/** The peak memory of a group's largest instance in one interval, that instance's limit, and the restarts of all. */
export const MemoryPoint = struct('MemoryPoint', {
  Group: str,
  Time: int,
  MemoryBytes: int,
  MemoryLimitBytes: int,
  Restarts: int,
});
export interface MemoryPoint extends Static<typeof MemoryPoint> {}

/** Merges the memory points that have the same group and time. Returns them oldest first. */
export function mergeMemoryPoints(points: readonly MemoryPoint[]): MemoryPoint[] {
  const merged = new Map<string, MemoryPoint>();
  for (const point of points) {
    const key = `${point.Time} ${point.Group}`;
    const other = merged.get(key);
    const larger = other && other.MemoryBytes > point.MemoryBytes ? other : point;
    merged.set(key, { ...larger, Restarts: point.Restarts + (other?.Restarts ?? 0) });
  }
  return [...merged.values()].sort((a, b) => a.Time - b.Time);
}

/** The upper bounds of the latency histogram's buckets, in milliseconds. A last bucket has all slower requests. */
export const latencyBoundsMs: readonly number[] = [5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000];

/** The HTTP requests for one service that the ingress finished in one interval. */
export const TrafficPoint = struct('TrafficPoint', {
  Service: str,
  /** The group that declares the service, or '' if the job no longer has it. */
  Group: str,
  Time: int,
  Requests: int,
  /** Responses with a 5xx status, from the service or from the ingress. */
  Errors: int,
  /** The number of forwarded requests in each bucket of `latencyBoundsMs`, by the time until their response began. */
  Latencies: list(int),
});
export interface TrafficPoint extends Static<typeof TrafficPoint> {}

/** Adds up the traffic points that have the same time and key. Returns them oldest first. */
export function sumTrafficPoints(
  points: readonly TrafficPoint[],
  keyOf: (point: TrafficPoint) => string = () => '',
): TrafficPoint[] {
  const sums = new Map<string, TrafficPoint>();
  for (const point of points) {
    const key = `${point.Time} ${keyOf(point)}`;
    const sum = sums.get(key);
    sums.set(key, {
      ...point,
      Requests: point.Requests + (sum?.Requests ?? 0),
      Errors: point.Errors + (sum?.Errors ?? 0),
      Latencies: Array.from(
        { length: latencyBoundsMs.length + 1 },
        (_, at) => (point.Latencies?.[at] ?? 0) + (sum?.Latencies?.[at] ?? 0),
      ),
    });
  }
  return [...sums.values()].sort((a, b) => a.Time - b.Time);
}

/** What one instance of a task used at most during the last day, and the reservation that would fit it. */
export const TaskSizing = struct('TaskSizing', {
  Group: str,
  Task: str,
  /** The longest time for which one instance was measured. */
  ObservedSeconds: int,
  /** The average of the busiest hour, in MHz. */
  CPU: int,
  PeakMemoryBytes: int,
  ReservedCPU: int,
  ReservedMemoryMB: int,
  /** The limit at which its newest instance is killed, or 0 if it has none. */
  MemoryLimitMB: int,
  /** The suggestions are 0 until the task has been measured for long enough. */
  SuggestedCPU: int,
  SuggestedMemoryMB: int,
});
export interface TaskSizing extends Static<typeof TaskSizing> {}

/** The usage of an allocation, job or node over time. Intervals without a measurement have no point. */
export const UsageHistory = struct('UsageHistory', {
  /** The period covered, in Unix seconds. */
  From: int,
  Until: int,
  StepSeconds: int,
  Points: list(UsagePoint),
  /** Only for a job. */
  Tasks: list(TaskSizing),
  /** Only for a job, with `groups`. */
  Memory: opt(list(MemoryPoint)),
  Traffic: opt(list(TrafficPoint)),
  /** The number of nodes whose usage is missing because they did not respond or keep no history. */
  MissingNodes: int,
});
export interface UsageHistory extends Static<typeof UsageHistory> {}

/** The latest usage of one job, allocation or node, with its task restarts of the last day. */
export const UsageRow = struct('UsageRow', { ID: str, Name: str, Namespace: str, ...amounts });
export interface UsageRow extends Static<typeof UsageRow> {}

/** Jobs, allocations or nodes, sorted by their latest usage. Total also counts the rows beyond the limit. */
export const UsageRanking = struct('UsageRanking', { Rows: list(UsageRow), Total: int, MissingNodes: int });
export interface UsageRanking extends Static<typeof UsageRanking> {}
