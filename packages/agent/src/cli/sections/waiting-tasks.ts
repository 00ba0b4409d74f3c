// SPDX-License-Identifier: MPL-2.0
// Reports tasks that are blocked on another job, or on variables or secrets that their templates need.

import type { AllocListStub } from '@serai/api';
import { shortId } from '../output/format.ts';
import { type DisplayOptions, heading } from './job.ts';

/** Formats the "Waiting Tasks" section of the CLI's status output, or '' if no task is blocked. */
export function waitingTasksText(
  allocs: readonly Pick<AllocListStub, 'ID' | 'TaskStates'>[],
  { ui, verbose }: Pick<DisplayOptions, 'ui' | 'verbose'>,
): string {
  const lines = allocs.flatMap(({ ID, TaskStates }) =>
    Object.entries(TaskStates ?? {}).flatMap(([task, { State, Events }]) => {
      const last = Events?.at(-1);
      if (State !== 'pending' || (last?.Type !== 'Template' && last?.Type !== 'Waiting for Dependency'))
        return [];
      return [`Task ${JSON.stringify(task)} of allocation "${shortId(ID, verbose)}": ${last.DisplayMessage}`];
    }),
  );
  return lines.length === 0 ? '' : `${heading(ui, 'Waiting Tasks')}\n${lines.join('\n')}`;
}
