// SPDX-License-Identifier: MPL-2.0
// Removes the commands of backup recipes from stored jobs.

import type { Job, Task } from '@serai/api';
import { tasksOf, withoutRecipeCommands } from '#model';
import { jobWrites, type Migration } from './migration.ts';

const storesCommands = ({ Backup }: Task): boolean =>
  [Backup, ...(Backup?.ForVolumes ?? [])].some((block) => block?.Recipe && block.DumpCommand?.length);

function withRecipeName(task: Task): Task {
  if (!task.Backup) return task;
  const ForVolumes = task.Backup.ForVolumes?.map(withoutRecipeCommands);
  return { ...task, Backup: { ...withoutRecipeCommands(task.Backup), ...(ForVolumes && { ForVolumes }) } };
}

const withRecipeNames = (job: Job): Job => ({
  ...job,
  TaskGroups:
    job.TaskGroups?.map((group) => ({ ...group, Tasks: group.Tasks?.map(withRecipeName) ?? null })) ?? null,
});

/** Keeps only a recipe's name. Otherwise the next submission of an unchanged job would differ from the stored one. */
export const recipeNames: Migration = {
  name: 'names of backup recipes',
  pending: (state) => jobWrites(state, (job) => tasksOf(job).some(storesCommands), withRecipeNames),
};
