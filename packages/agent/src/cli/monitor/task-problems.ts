// SPDX-License-Identifier: MPL-2.0
// Extracts from task events why tasks fail to start or keep running.

import type { AllocListStub, TaskEvent } from '@serai/api';
import { shellQuote } from '#base';
import { shortId } from '../output/format.ts';

/** A task waits for a variable or a secret, or for another task or job. */
const waits: readonly string[] = ['Template', 'Waiting for Dependency'];

const problems: readonly string[] = [
  'Setup Failure',
  'Driver Failure',
  'Failed Validation',
  'Failed Artifact Download',
  'Task hook failed',
  ...waits,
  'Not Restarting',
  'Alloc Unhealthy',
];

/** Drops the waits from before the task's last start, which have ended by then. */
function withoutEndedWaits(events: readonly TaskEvent[]): TaskEvent[] {
  const started = events.findLastIndex(({ Type }) => Type === 'Started');
  return events.filter(({ Type }, i) => !waits.includes(Type) || i > started);
}

/** Adds the command that creates a variable for which a template waits. It can't replace one that exists. */
function withFix(message: string): string {
  const [, path, namespace] = /^Missing: .*?nomad\.var\.block\(([^@()]+)@([^.()]+)\./.exec(message) ?? [];
  // A denied read has its own advice.
  if (!path || !namespace || message.includes('Permission denied')) return message;
  const flag = ` -namespace=${shellQuote(namespace)} -check-index=0`;
  return `${message}. If the variable does not exist, create it: serai var put${flag} ${shellQuote(path)} KEY=VALUE`;
}

/** Returns one line for each distinct task failure in the events of the allocations, from a Unix time on. */
export function taskProblems(
  allocs: readonly Pick<AllocListStub, 'ID' | 'TaskStates'>[],
  sinceNs = 0,
): readonly string[] {
  const lines = new Map<string, string>();
  for (const { ID, TaskStates } of allocs)
    for (const [task, state] of Object.entries(TaskStates ?? {}))
      for (const event of withoutEndedWaits(state.Events ?? [])) {
        // A task that keeps exiting never becomes healthy, even with the exit code 0.
        const failed =
          event.Type === 'Terminated' && (event.ExitCode !== 0 || event.Signal !== 0 || state.Restarts > 1);
        if (!failed && !problems.includes(event.Type)) continue;
        // A wait that has not ended is current, however old its event is.
        if (event.Time < sinceNs && !waits.includes(event.Type)) continue;
        const what = `${event.Type}: ${withFix(event.DisplayMessage || event.Message)}`;
        const key = `${task}\0${what}`;
        if (!lines.has(key))
          lines.set(key, `Task ${JSON.stringify(task)} of allocation "${shortId(ID)}": ${what}`);
      }
  return [...lines.values()];
}
