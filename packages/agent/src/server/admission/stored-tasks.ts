// SPDX-License-Identifier: MPL-2.0
// Finds the stored counterpart of a submitted task, so that admission rules can let existing jobs be updated.

import type { Job, Task, TaskGroup } from '@serai/api';
import type { StateReader } from '#state';

/** A task of the stored version of a job, with its group. */
interface StoredTask {
  readonly task: Task;
  readonly group: TaskGroup;
}

/** Returns the stored version of a submitted job or, for a one-off run, the job that it is made from. */
export const storedJobOf = (state: StateReader, { Namespace, ID, ParentID }: Job): Job | undefined =>
  state.job(Namespace, ID) ?? state.job(Namespace, ParentID);

/** Returns a lookup from a task of a submitted job to the task of the same name and group in the stored job. */
export function storedTasks(
  state: StateReader,
  job: Job,
): (task: Task, group: TaskGroup) => StoredTask | undefined {
  const keyOf = (task: Task, group: TaskGroup): string => JSON.stringify([group.Name, task.Name]);
  let index: Map<string, StoredTask> | undefined;
  return (task, group) => {
    index ??= new Map(
      (state.job(job.Namespace, job.ID)?.TaskGroups ?? []).flatMap((group) =>
        (group.Tasks ?? []).map((task) => [keyOf(task, group), { task, group }] as const),
      ),
    );
    return index.get(keyOf(task, group));
  };
}
