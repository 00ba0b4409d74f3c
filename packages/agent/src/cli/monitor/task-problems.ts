// SPDX-License-Identifier: MPL-2.0
// Extracts from task events why tasks fail to start or keep running.

import type { AllocListStub } from '@serai/api';
import { shortId } from '../output/format.ts';

const problems: readonly string[] = [
  'Setup Failure',
  'Driver Failure',
  'Failed Validation',
  'Failed Artifact Download',
  'Task hook failed',
  // The task is waiting for a variable or a secret.
  'Template',
  'Not Restarting',
  'Alloc Unhealthy',
];

/** Returns one line for each distinct task failure in the events of the allocations. */
export function taskProblems(allocs: readonly Pick<AllocListStub, 'ID' | 'TaskStates'>[]): readonly string[] {
  const lines = new Map<string, string>();
  for (const { ID, TaskStates } of allocs)
    for (const [task, state] of Object.entries(TaskStates ?? {}))
      for (const event of state.Events ?? []) {
        const failed = event.Type === 'Terminated' && (event.ExitCode !== 0 || event.Signal !== 0);
        if (!failed && !problems.includes(event.Type)) continue;
        const what = `${event.Type}: ${event.DisplayMessage || event.Message}`;
        const key = `${task}\0${what}`;
        if (!lines.has(key))
          lines.set(key, `Task ${JSON.stringify(task)} of allocation "${shortId(ID)}": ${what}`);
      }
  return [...lines.values()];
}
