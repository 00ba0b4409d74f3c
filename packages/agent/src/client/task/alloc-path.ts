// SPDX-License-Identifier: MPL-2.0
// Maps a path as a task sees it to its location in the allocation directory. Pure.

import { posix } from 'node:path';
import { AppError } from '#base';
import { taskDirName } from '#model';
import type { VisiblePaths } from './env-builder.ts';
import { followSharedMount } from './visible-paths.ts';

/**
 * Converts an interpolated path to one relative to the allocation directory. Relative paths start at the task's root,
 * and `/alloc`, `/local` and `/secrets` are those that the task sees.
 * @throws AppError `invalid` if it is outside the task's and the shared directory
 */
export function resolveAllocPath(
  path: string,
  { taskName, visible }: { readonly taskName: string; readonly visible: VisiblePaths },
): string {
  const tops: readonly [string, string][] = [
    [visible.allocDir, 'alloc'],
    [visible.taskDir, `${taskDirName(taskName)}/local`],
    [visible.secretsDir, `${taskDirName(taskName)}/secrets`],
  ];
  const top = tops.find(([seen]) => path === seen || path.startsWith(`${seen}/`));
  const place = posix.normalize(
    top ? top[1] + path.slice(top[0].length) : `${taskDirName(taskName)}/${path}`,
  );
  const inside = ['alloc', taskDirName(taskName)].some((name) => `${place}/`.startsWith(`${name}/`));
  if (!inside || path.includes('\0'))
    throw new AppError(
      'invalid',
      `${JSON.stringify(path)} is outside the task directory and the shared directory`,
    );
  return followSharedMount(place, taskName, visible);
}
