// SPDX-License-Identifier: MPL-2.0
// Derives a readable failure reason from a task's events.

import type { Allocation, TaskEvent, TaskState } from '@serai/api';
import { type CrashHistory, crashHistory, findTaskGroup, taskMemoryLimitMb } from '#model';
import { formatMebibytes } from '../placement/messages.ts';

/** Maximum displayed length of a task failure message, in characters. */
const maxMessage = 240;

/** Why and when a task last failed. */
export interface TaskFailure {
  readonly allocId: string;
  readonly task: string;
  readonly text: string;
  readonly atMs: number;
  /** The task did not get to run, so its logs say nothing. */
  readonly isStartFailure: boolean;
  /** Set if it was killed for lack of memory: its limit in MiB, or 0 if it has none. */
  readonly memoryLimitMb?: number;
  readonly history: CrashHistory;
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

function failureOf(alloc: Allocation, task: string, state: TaskState): TaskFailure | undefined {
  const history = crashHistory(state);
  const event = history.lastFailure;
  if (!event) return undefined;
  const events = state.Events ?? [];
  const restarted = events.slice(events.indexOf(event)).find(isStart);
  return {
    allocId: alloc.ID,
    task,
    ...(event.Details?.['oom_killed'] === 'true' ? outOfMemory(alloc, task) : { text: failureText(event) }),
    atMs: event.Time / 1e6,
    isStartFailure: event.Type !== 'Terminated' && !events.some(isStart),
    history,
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
