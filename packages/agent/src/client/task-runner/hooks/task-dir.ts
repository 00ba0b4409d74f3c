// SPDX-License-Identifier: MPL-2.0

import { needsTraversal } from '../../task/alloc-dir.ts';
import { confinedId } from '../../task/confined-account.ts';
import { taskEvents } from '../../task/task-events.ts';
import type { TaskHook } from '../../task/task-hook.ts';

/** The task setup step (hook) that creates a task's directories and mounts its secrets directory. */
export const taskDirHook: TaskHook = {
  name: 'task_dir',
  prestart: async ({ allocDir, job, group, task, driver, emit, first }) => {
    if (first) emit(taskEvents.buildingTaskDir());
    await allocDir.buildTask(task.Name);
    const seesMachine = driver.capabilities.fsIsolation === 'none';
    // A reload may have turned the driver's sandbox off since the allocation directory was made.
    if (needsTraversal(driver)) await allocDir.setTraversable(true, confinedId(job, group));
    await allocDir.mountSecrets(task.Name, { sizeMb: task.Resources?.SecretsMB ?? 0, seesMachine });
    return {};
  },
};
