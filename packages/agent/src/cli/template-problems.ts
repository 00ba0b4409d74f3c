// SPDX-License-Identifier: MPL-2.0
// Checks the syntax of a job's inline templates. The CLI does it, so that servers never parse a tenant's template.

import type { Input, JobSpec } from '@serai/api';
import { AppError } from '#base';

/** Returns the first syntax error of each template with `data`. A template with only a `source` is read on the client. */
export async function templateProblems(job: Input<JobSpec>): Promise<string[]> {
  const templates = (job.TaskGroups ?? []).flatMap((group) =>
    (group?.Tasks ?? []).flatMap((task) =>
      (task?.Templates ?? []).map((template) => ({
        ...template,
        where: `task "${task.Name}" in group "${group.Name}"`,
      })),
    ),
  );
  if (templates.length === 0) return [];
  const { TaskTemplate } = await import('#template');
  return templates.flatMap(({ EmbeddedTmpl, DestPath, LeftDelim, RightDelim, where }) => {
    const options = { name: DestPath ?? '', left: LeftDelim ?? '', right: RightDelim ?? '' };
    try {
      TaskTemplate.parse(EmbeddedTmpl ?? '', { ...options, strict: false, denied: [] });
      return [];
    } catch (error) {
      return [`${where}: ${AppError.from(error).message}`];
    }
  });
}
