// SPDX-License-Identifier: MPL-2.0
// Restores the `secret` blocks of a job that was read from a Nomad client's state. Pure.

import type { Job, Task } from '@serai/api';

/**
 * Returns a job without the variables that a Nomad client adds to the `env` of its `secret` blocks when it runs a plugin.
 * A job may not set them, so the task could not start again.
 */
export function withoutPluginVariables(job: Job): Job {
  const TaskGroups = job.TaskGroups?.map((group) => ({
    ...group,
    Tasks: group.Tasks?.map(restored) ?? null,
  }));
  return { ...job, TaskGroups: TaskGroups ?? null };
}

function restored(task: Task): Task {
  if (!task.Secrets?.length) return task;
  const Secrets = task.Secrets.map((secret) => {
    const own = Object.entries(secret.Env ?? {}).filter(
      ([name]) => !/^(NOMAD_NAMESPACE|NOMAD_JOB_ID|CPI_OPERATION)$/.test(name),
    );
    return { ...secret, Env: own.length > 0 ? Object.fromEntries(own) : null };
  });
  return { ...task, Secrets };
}
