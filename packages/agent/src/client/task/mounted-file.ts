// SPDX-License-Identifier: MPL-2.0
// Detects files that are bind-mounted into a container individually. Pure.

import { posix } from 'node:path';
import type { Task } from '@serai/api';
import { taskDirName } from '#model';

type MountingTask = Pick<Task, 'Name' | 'Config'>;

/**
 * Whether a task of the group mounts this single file, as in `volumes = ["local/x.conf:/etc/x.conf"]` or a mount's
 * source. Such a file must be rewritten in place, because the mount keeps showing the inode that it was made with.
 * `path` is relative to the directory of `task`, and `replace` interpolates variables.
 */
export function isMountedAlone(
  {
    task,
    group,
  }: { readonly task: MountingTask; readonly group: { readonly Tasks: readonly MountingTask[] | null } },
  path: string,
  replace: (text: string) => string,
): boolean {
  const file = posix.join(taskDirName(task.Name), path);
  return [task, ...(group.Tasks ?? [])].some(({ Name, Config }) =>
    mountSources(Config, replace).some(
      (source) => !posix.isAbsolute(source) && posix.join(taskDirName(Name), source) === file,
    ),
  );
}

function mountSources(config: Task['Config'], replace: (text: string) => string): string[] {
  const volumes = listOf(config?.['volumes']).map((volume) => replace(String(volume)).split(':', 1)[0] ?? '');
  const mounts = [...listOf(config?.['mount']), ...listOf(config?.['mounts'])];
  const sources = mounts.map((mount) =>
    typeof mount === 'object' && mount !== null ? String((mount as { source?: unknown }).source ?? '') : '',
  );
  return [...volumes, ...sources.map((source) => replace(source))];
}

function listOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  return value === undefined || value === null ? [] : [value];
}
