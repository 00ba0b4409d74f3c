// SPDX-License-Identifier: MPL-2.0

import type { Job, Task } from '@serai/api';
import { parsePushedReference, pushedImageOf, tasksOf } from '#model';

/** Gives the named tasks the pushed image that the project has now under the same name. Another release may have replaced it. */
export function withKeptImages(job: Job, current: Job | undefined, names: readonly string[]): Job {
  const nameOf = (task: Task): string | undefined => parsePushedReference(pushedImageOf(task) ?? '')?.name;
  const images = new Map(tasksOf(current).map((task) => [nameOf(task), pushedImageOf(task)]));
  const updated = (task: Task): Task => {
    const image = names.includes(task.Name) && nameOf(task) && images.get(nameOf(task));
    return image ? { ...task, Config: { ...task.Config, image } } : task;
  };
  return {
    ...job,
    TaskGroups: (job.TaskGroups ?? []).map((group) => ({
      ...group,
      Tasks: (group.Tasks ?? []).map(updated),
    })),
  };
}
