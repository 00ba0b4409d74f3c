// SPDX-License-Identifier: MPL-2.0

import { allocVolumeUses, newVolumeDetail } from '#model';
import { taskEvents } from '../../task/task-events.ts';
import type { TaskHook } from '../../task/task-hook.ts';

/** Task hook that reports the Docker volumes that a start will create, so that the servers notice missing data. */
export const newVolumesHook: TaskHook = {
  name: 'new_volumes',
  prestart: async ({ alloc, task, driver: { volumes }, emit }) => {
    for (const { kind, name, task: user } of allocVolumeUses(alloc)) {
      if (!volumes || kind !== 'docker' || user.Name !== task.Name || name.includes('${')) continue;
      const isNew = (await volumes.find(name).catch(() => 'unknown')) === undefined;
      if (isNew) emit(taskEvents.driver(`Volume ${name} does not exist yet`, { [newVolumeDetail]: name }));
    }
    return {};
  },
};
