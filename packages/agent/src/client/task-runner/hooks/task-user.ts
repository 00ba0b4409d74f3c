// SPDX-License-Identifier: MPL-2.0
// Finds out whom the task runs as, and gives them its secrets directory; nobody else can look inside. The users of an
// image are not this machine's: its driver gets the name as it is written.

import type { TaskSetup } from '#drivers';
import { lookUpIdentity } from '#supervisor';
import { taskEnv } from '../../task/env-builder.ts';
import type { TaskContext, TaskHook } from '../task-hook.ts';

/** null: as the agent does. @throws AppError when this machine does not know them. */
export async function userOf(context: TaskContext, env: TaskSetup['env']): Promise<TaskSetup['user']> {
  if (context.driver.capabilities.fsIsolation === 'image') return null;
  const name = taskEnv(env, context).replace(context.task.User) || (context.driver.defaultUser ?? '');
  return name === '' ? null : await lookUpIdentity(name);
}

export const taskUserHook: TaskHook = {
  name: 'task_user',
  prestart: async ({ allocDir, task, driver }, { user }) => {
    if (user) await allocDir.giveSecrets(task.Name, user);
    if (driver.capabilities.fsIsolation === 'image') await allocDir.giveToImage(task.Name);
    return {};
  },
};
