// SPDX-License-Identifier: MPL-2.0
// Names the files of a release that its volumes did not get. Pure.

import type { Allocation } from '@serai/api';
import { composeCommand, mountModeKey, withheldDetail } from '#model';
import type { ProjectName } from './context.ts';

/** Returns a warning for each mount from which the allocations that were created after an index have withheld files. */
export function withheldFileWarnings(
  project: ProjectName,
  allocs: readonly Allocation[],
  sinceIndex: number,
): string[] {
  const tasks = allocs
    .filter(({ CreateIndex }) => CreateIndex > sinceIndex)
    .flatMap(({ TaskStates }) => Object.entries(TaskStates ?? {}));

  const warnings = new Set<string>();
  for (const [service, { Events }] of tasks)
    for (const { Details } of Events ?? []) {
      if (!Details?.[withheldDetail]) continue;

      const advice =
        Details['seed_mode'] === 'files'
          ? `Even "${mountModeKey}: files" keeps what may be the service's own: use "${composeCommand(project, 'cp')}" or "exec"`
          : `Unless it holds a database, add "${mountModeKey}: files" to that mount, in the long syntax. "${mountModeKey}: data" stops its uploads`;
      warnings.add(`${service} runs without your changes to ${Details[withheldDetail]}. ${advice}`);
    }
  return [...warnings];
}
