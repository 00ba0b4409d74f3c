// SPDX-License-Identifier: MPL-2.0
// Recorded CPU usage, memory usage and restarts of allocations, jobs and nodes. Not in Nomad.

import { int, list, type Static, str, struct } from '../schema.ts';

/** The periods that a usage history can cover, each with its resolution and number of points. */
export const usageRanges = {
  hour: { stepSeconds: 20, points: 180 },
  day: { stepSeconds: 300, points: 288 },
} as const;
/** The name of a period that a usage history covers. */
export type UsageRange = keyof typeof usageRanges;

/** CPU is in MHz. For a node, the reserved amounts are its capacity. */
const amounts = { CPU: int, MemoryBytes: int, ReservedCPU: int, ReservedMemoryBytes: int, Restarts: int };

/** The average CPU, peak memory and task restarts of the interval that starts at Time, in Unix seconds. */
export const UsagePoint = struct('UsagePoint', { Time: int, ...amounts });
export interface UsagePoint extends Static<typeof UsagePoint> {}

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
