// SPDX-License-Identifier: MPL-2.0
// Derives a readable failure reason from a task's events.

import {
  type Allocation,
  isRequestedRestart,
  rootCauseEvent,
  type TaskEvent,
  type TaskState,
} from '@serai/api';
import { findTaskGroup, taskMemoryLimitMb } from '#model';
import { formatMebibytes } from '../placement/messages.ts';

/** Maximum displayed length of a task failure message, in characters. */
const maxMessage = 240;
/** Number of crashes from which a task is in a crash loop. */
export const loopCrashes = 2;
/** A task that exits with 0 after this many milliseconds has done its work, as one that sleeps between rounds does. */
const workingRunMs = 10_000;

/** Why and when a task last failed. */
export interface TaskFailure {
  readonly task: string;
  readonly text: string;
  readonly atMs: number;
  /** The task did not get to run, so its logs say nothing. */
  readonly isStartFailure: boolean;
  /** Set if it was killed for lack of memory: its limit in MiB, or 0 if it has none. */
  readonly memoryLimitMb?: number;
  /** How long it had run, in milliseconds. */
  readonly runMs: number;
  /** How long it had run before each earlier crash that is known, in milliseconds. */
  readonly recentRunsMs: readonly number[];
  /** When it was started again, if it was. */
  readonly restartedMs: number | undefined;
}

/** Returns the most recent failure of an allocation's tasks, or of one. Tasks that failed for good come first. */
export function lastFailure(alloc: Allocation, only?: string): TaskFailure | undefined {
  const states = Object.entries(alloc.TaskStates ?? {}).filter(([task]) => (only ?? task) === task);
  const failed = states.filter(([, { Failed }]) => Failed);
  const [last] = (failed.length > 0 ? failed : states)
    .flatMap(([task, state]) => failureOf(alloc, task, state) ?? [])
    .sort((a, b) => b.atMs - a.atMs);
  return last;
}

const isStart = ({ Type }: TaskEvent): boolean => Type === 'Started';

/** Returns how long a task had run at one of its events, in milliseconds, if that is known. */
function runMsAt(events: readonly TaskEvent[], event: TaskEvent): number | undefined {
  const began = events
    .slice(0, events.indexOf(event))
    .findLast((each) => isStart(each) || each.Type === 'Restarting');
  return began && isStart(began) ? (event.Time - began.Time) / 1e6 : undefined;
}

/** Returns the exits after which a task was restarted, although nobody had stopped it. */
const restartedExits = (events: readonly TaskEvent[]): TaskEvent[] =>
  events.filter(({ Type }, at) => {
    const before = events[at - 1];
    const next = events[at + 1];
    const wasStopped = before?.Type === 'Killing' || before?.Type === 'Restart Signaled';
    return Type === 'Terminated' && !wasStopped && next?.Type === 'Restarting' && !isRequestedRestart(next);
  });

/** Returns the event of a task's last failure. Exit code 0 is one if it ends the second short run in a row. */
function failureEvent(state: TaskState): TaskEvent | undefined {
  const events = state.Events ?? [];
  const cause = rootCauseEvent(state);
  const isShort = (exit: TaskEvent | undefined): boolean =>
    exit !== undefined && (runMsAt(events, exit) ?? Infinity) < workingRunMs;
  const exit = restartedExits(events).findLast((each, at, all) => isShort(each) && isShort(all[at - 1]));
  return events.findLast((each) => each === cause || each === exit);
}

function failureOf(alloc: Allocation, task: string, state: TaskState): TaskFailure | undefined {
  const event = failureEvent(state);
  if (!event) return undefined;
  const events = state.Events ?? [];
  const restarted = events.slice(events.indexOf(event)).find(isStart);
  return {
    task,
    ...(event.Details?.['oom_killed'] === 'true' ? outOfMemory(alloc, task) : { text: failureText(event) }),
    atMs: event.Time / 1e6,
    isStartFailure: event.Type !== 'Terminated' && !events.some(isStart),
    runMs: runMsAt(events, event) ?? 0,
    recentRunsMs: restartedExits(events)
      .filter(({ Time }) => Time < event.Time)
      .flatMap((exit) => runMsAt(events, exit) ?? []),
    restartedMs: restarted && restarted.Time / 1e6,
  };
}

function outOfMemory(alloc: Allocation, task: string): Pick<TaskFailure, 'text' | 'memoryLimitMb'> {
  const spec = findTaskGroup(alloc.Job, alloc.TaskGroup)?.Tasks?.find(({ Name }) => Name === task);
  const memoryLimitMb = spec ? taskMemoryLimitMb(alloc, spec) : 0;
  const limit = memoryLimitMb > 0 ? ` at its limit of ${formatMebibytes(memoryLimitMb)}` : '';
  return { text: `killed: out of memory${limit}`, memoryLimitMb };
}

function failureText(event: TaskEvent): string {
  if (event.Type !== 'Terminated')
    return truncateMessage(event.DisplayMessage || event.Message || event.Type);
  const exitMessage = event.Details?.['exit_message'] ?? '';
  const how = event.Signal !== 0 ? `killed by signal ${event.Signal}` : `exit code ${event.ExitCode}`;
  return truncateMessage(exitMessage === '' ? how : `${how}: ${exitMessage}`);
}

/** Collapses a message to one line and truncates it for display. */
export function truncateMessage(text: string): string {
  const line = text.replace(/\s+/g, ' ').trim();
  const letters = [...line];
  return letters.length > maxMessage ? `${letters.slice(0, maxMessage - 1).join('')}…` : line;
}
