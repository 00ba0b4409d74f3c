// SPDX-License-Identifier: MPL-2.0
// Decides which services a release waits for or fails on, of those that no deployment judges. It also compares them with
// the release, and lets a repaired one pass sooner than its status does (`overview/status`). Pure.

import { type Allocation, type Job, millisecond, type TaskGroup, type TaskState } from '@serai/api';
import {
  availabilityOf,
  hasFinished,
  hasRunOnce,
  isFailing,
  isServerTerminal,
  isTerminal,
  reportedHealth,
  runsOnce,
  steadyRunMs,
  tasksUpdated,
} from '#model';
import type { StateReader } from '#state';

/** Why a service does not work as its job says. */
export type GroupProblem = 'missing' | 'unhealthy' | 'starting' | 'outdated' | 'incomplete';

/** Returns for how many milliseconds a task has run since its last start. */
const uptimeMs = ({ Events }: TaskState, nowMs: number): number =>
  nowMs - (Events?.findLast(({ Type }) => Type === 'Started')?.Time ?? 0) / millisecond;

/** Whether a task's last two runs crashed early, and its current one has not yet lasted twice as long as the last. */
export function isInCrashLoop(task: TaskState, nowMs: number): boolean {
  const events = (task.Events ?? []).filter(({ Type }) => Type === 'Started' || Type === 'Terminated');
  const runsMs = events.flatMap(({ Type, ExitCode, Time }, at) => {
    if (Type !== 'Terminated') return [];
    return ExitCode === 0 ? Infinity : (Time - (events[at - 1]?.Time ?? 0)) / millisecond;
  });
  const [lastMs = Infinity, earlierMs = Infinity] = runsMs.toReversed();
  return Math.max(lastMs, earlierMs) < steadyRunMs && uptimeMs(task, nowMs) < 2 * lastMs;
}

function instanceProblem(
  state: StateReader,
  alloc: Allocation,
  { Update }: TaskGroup,
  nowMs: number,
): GroupProblem | undefined {
  const tasks = Object.values(alloc.TaskStates ?? {});
  const availability = availabilityOf(state, alloc, Update);
  if (isFailing(availability) || tasks.some((task) => isInCrashLoop(task, nowMs))) return 'unhealthy';
  if (reportedHealth(alloc) !== undefined) return availability === 'available' ? undefined : 'unhealthy';

  const isNew = tasks.some((task) => uptimeMs(task, nowMs) < (Update?.MinHealthyTime ?? 0) / millisecond);
  return isNew || availability === 'starting' ? 'starting' : undefined;
}

/** Returns what is wrong with a job's services, by group. */
export function groupProblems(state: StateReader, job: Job, nowMs: number): Map<string, GroupProblem> {
  const all = state.allocsByJob(job.Namespace, job.ID).filter((alloc) => !isServerTerminal(alloc));
  const byGroup = Map.groupBy(all, (alloc) => alloc.TaskGroup);

  const problemOf = (group: TaskGroup): GroupProblem | undefined => {
    const allocs = byGroup.get(group.Name) ?? [];
    if (runsOnce(group)) return hasRunOnce(job, group, allocs) ? undefined : 'incomplete';

    const live = allocs.filter((alloc) => !isTerminal(alloc) && alloc.ClientStatus !== 'unknown');
    const finished = allocs.filter(hasFinished);
    const spare = live.length + finished.length - group.Count;
    const problems = live.flatMap((alloc) => instanceProblem(state, alloc, group, nowMs) ?? []);

    if (spare < 0) return 'missing';
    if (problems.filter((each) => each === 'unhealthy').length > spare) return 'unhealthy';
    if (problems.length > spare) return 'starting';
    return live.some(({ Job }) => Job && tasksUpdated(job, Job, group.Name)) ? 'outdated' : undefined;
  };

  return new Map(
    (job.TaskGroups ?? []).flatMap((group) => {
      const problem = problemOf(group);
      return problem ? [[group.Name, problem] as const] : [];
    }),
  );
}

/** Returns the groups of a job that are stopped or have a problem. */
export const downGroups = (state: StateReader, job: Job, nowMs: number): string[] => [
  ...groupProblems(state, job, nowMs).keys(),
  ...(job.TaskGroups ?? []).filter(({ Count }) => Count === 0).map(({ Name }) => Name),
];
