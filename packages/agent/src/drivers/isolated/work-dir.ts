// SPDX-License-Identifier: MPL-2.0
// Creates a missing `work_dir` of an exec or java task, as Nomad does.

import { dirname, relative, resolve } from 'node:path';
import { SafeDir } from '#base';
import type { UserIdentity } from '#supervisor';
import type { Mount, TaskPaths } from '../contract.ts';
import { isWithin } from './mount-points.ts';
import { hostPathOf } from './root-mounts.ts';

/** The directories that the OCI runtime mounts in every container. */
const systemDirectories = ['/proc', '/sys', '/dev'];

/**
 * Creates a task's working or home directory for its user, if it is among the task's own files. It follows no symbolic link and
 * never writes to a mounted directory. If the directory is still missing, the task's start reports it.
 */
export async function createWorkDir(
  workDir: string,
  task: { readonly paths: TaskPaths; readonly user: UserIdentity; readonly mounts: readonly Mount[] },
): Promise<void> {
  const mounted = [...systemDirectories, ...task.mounts.map(({ target }) => target)];
  if (mounted.some((target) => isWithin(resolve('/', workDir), target))) return;
  const allocDir = dirname(task.paths.sharedDir);
  await new SafeDir(allocDir)
    .mkdir(relative(allocDir, hostPathOf(workDir, task.paths)), { recursive: true, owner: task.user })
    .catch(() => {});
}
