// SPDX-License-Identifier: MPL-2.0
// Task hook that resolves the task's user and gives only that user access to the secrets directory. An image has its
// own users, so its driver gets the name unresolved.

import type { TaskSetup } from '#drivers';
import { keepsUser } from '#model';
import { lookUpIdentity } from '#supervisor';
import { confinedAccount, confinedHostAccount, confinedId } from '../../task/confined-account.ts';
import { taskEnv } from '../../task/env-builder.ts';
import type { TaskContext, TaskHook } from '../../task/task-hook.ts';

/**
 * Resolves the host user that a task runs as. Returns null to use the agent's.
 * @throws AppError if the user does not exist on this machine
 */
export async function resolveTaskUser(
  context: TaskContext,
  env: TaskSetup['env'],
): Promise<TaskSetup['user']> {
  if (context.driver.capabilities.fsIsolation === 'image') return null;
  const id = context.task.Driver === 'raw_exec' ? confinedId(context.job, context.group) : undefined;
  if (id !== undefined)
    return keepsUser(context.job, context.task)
      ? confinedHostAccount(id, await lookUpIdentity(context.task.User))
      : confinedAccount(id, context.paths.taskDir);
  const name = taskEnv(env, context).replace(context.task.User) || (context.driver.defaultUser ?? '');
  return name === '' ? null : await lookUpIdentity(name);
}

/** The task setup step (hook) that gives the user that a task runs as access to the task's secrets directory. */
export const taskUserHook: TaskHook = {
  name: 'task_user',
  prestart: async ({ allocDir, task, driver }, { user }) => {
    if (user) await allocDir.giveSecrets(task.Name, user);
    if (driver.capabilities.fsIsolation === 'image') await allocDir.giveToImage(task.Name);
    return {};
  },
};
