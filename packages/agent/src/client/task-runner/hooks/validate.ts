// SPDX-License-Identifier: MPL-2.0
// Task hook that rejects tasks that this client must not run, as a last line of defense whatever the servers placed.

import { AppError } from '#base';
import type { TaskSetup } from '#drivers';
import { containerAccount, elevatedCommandsOf, keepsUser, optionDenyingUser, userPolicy } from '#model';
import { taskEnv } from '../../task/env-builder.ts';
import type { TaskContext, TaskHook } from '../../task/task-hook.ts';
import { resolveTaskUser } from './task-user.ts';

/** Creates the task hook that resolves the task's user and checks it against the client's user policy. */
export const validateHook = ({
  options,
}: {
  readonly options: Readonly<Record<string, string>>;
}): TaskHook => ({
  name: 'validate',
  prestart: async (context, { env }) => {
    const user = await resolveTaskUser(context, env);
    checkUser(options, context, { env, user });
    // Resolved only here: later hooks add variables, with which `user` could name another account.
    return { user };
  },
  checkAllowed: (context, setup) => checkUser(options, context, setup),
});

function checkUser(
  options: Readonly<Record<string, string>>,
  context: TaskContext,
  { env, user }: Pick<TaskSetup, 'env' | 'user'>,
): void {
  const { task, driver } = context;
  if (user?.isConfined && !keepsUser(context.job, task)) return;
  // QEMU confines its guest even where it has no sandbox of its own.
  const isSandboxed = driver.capabilities.fsIsolation === 'chroot' || task.Driver === 'qemu';
  const policy = userPolicy(options, { driver: task.Driver, isSandboxed });
  const check = (name: string, account?: Parameters<typeof optionDenyingUser>[2]): void => {
    const option = optionDenyingUser(policy, name, account);
    if (option !== undefined)
      throw new AppError(
        'denied',
        `running as user "${name}" is disallowed: this client allows it ` +
          `${option === 'user.denylist' ? 'without' : 'with'} that name in its option "${option}"`,
      );
  };
  check(taskEnv(env, context).replace(task.User), user ?? undefined);
  for (const { User } of elevatedCommandsOf(task)) if (User) check(containerAccount(User));
}
