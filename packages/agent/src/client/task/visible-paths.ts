// SPDX-License-Identifier: MPL-2.0

import type { DriverCapabilities, TaskPaths } from '#drivers';
import { taskDirName } from '#model';
import type { VisiblePaths } from './env-builder.ts';

/** Returns a task's directories as it sees them: host paths, or paths inside the root that its driver provides. */
export function visiblePaths(paths: TaskPaths, isolation: DriverCapabilities['fsIsolation']): VisiblePaths {
  return isolation === 'none'
    ? { allocDir: paths.sharedDir, taskDir: paths.localDir, secretsDir: paths.secretsDir }
    : {
        allocDir: '/alloc',
        taskDir: '/local',
        secretsDir: '/secrets',
        isImage: isolation === 'image',
        isChroot: isolation === 'chroot',
      };
}

/**
 * Maps `<task>/alloc/x` to `alloc/x` for a task in a chroot, where the shared directory's mount would hide the former.
 * `path` is normalized and relative to the allocation directory.
 */
export function followSharedMount(path: string, taskName: string, visible: VisiblePaths): string {
  const isBelowMount = visible.isChroot && `${path}/`.startsWith(`${taskDirName(taskName)}/alloc/`);
  return isBelowMount ? path.slice(taskDirName(taskName).length + 1) : path;
}
