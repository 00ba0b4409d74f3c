// SPDX-License-Identifier: MPL-2.0
// Derives a readable failure reason from a task's events.

import type { Allocation, TaskEvent, TaskState } from '@serai/api';
import { findTaskGroup } from '#model';
import { formatMebibytes } from '../placement/messages.ts';

/** Maximum displayed length of a task failure message, in characters. */
const maxMessage = 240;

/** Why and when a task last failed. */
export interface TaskFailure {
  readonly task: string;
  readonly text: string;
  readonly atMs: number;
}

const problems: ReadonlySet<string> = new Set([
  'Driver Failure',
  'Setup Failure',
  'Failed Artifact Download',
  'Failed Validation',
  'Template',
  'Killing',
  'Not Restarting',
]);

/** Returns the most recent failure among an allocation's tasks, if any. */
export function lastFailure(alloc: Allocation): TaskFailure | undefined {
  let last: TaskFailure | undefined;
  for (const [task, state] of Object.entries(alloc.TaskStates ?? {})) {
    const event = failureIn(state);
    const atMs = (event?.Time ?? 0) / 1e6;
    if (event && (!last || atMs > last.atMs))
      last = { task, text: failureText(event, { alloc, task }), atMs };
  }
  return last;
}

/** Prefers the exit over a later "Not Restarting" or "Killing", which say less. */
function failureIn({ Events: events }: TaskState): TaskEvent | undefined {
  const ended = events?.findLast(
    ({ Type, ExitCode, Signal }) => Type === 'Terminated' && (ExitCode !== 0 || Signal !== 0),
  );
  const other = events?.findLast(({ Type }) => problems.has(Type));
  if (!ended || !other) return ended ?? other;
  const isLater = other.Time > ended.Time && other.Type !== 'Not Restarting' && other.Type !== 'Killing';
  return isLater ? other : ended;
}

function failureText(
  event: TaskEvent,
  { alloc, task }: { readonly alloc: Allocation; readonly task: string },
): string {
  if (event.Type !== 'Terminated')
    return truncateMessage(event.DisplayMessage || event.Message || event.Type);
  if (event.Details?.['oom_killed'] === 'true') {
    const own = findTaskGroup(alloc.Job, alloc.TaskGroup)?.Tasks?.find(
      ({ Name }) => Name === task,
    )?.Resources;
    const limit = Math.max(own?.MemoryMaxMB ?? 0, own?.MemoryMB ?? 0);
    return `killed: out of memory${limit > 0 ? ` at ${formatMebibytes(limit)}` : ''}`;
  }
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
