// SPDX-License-Identifier: MPL-2.0
// Gives a container the program built from `supervisor/native/repeat.c`, through which the client repeats its health check.

import { existsSync } from 'node:fs';
import { repeaterBinary } from '#base';
import type { DockerTaskConfig } from '#model';
import type { TaskStart } from '../../contract.ts';
import { programMount } from './program-mount.ts';

/** The check repeater's path in a container. */
export const repeaterPath = '/.serai/repeat';

/** Returns a task with the check repeater among its mounts, if the client checks its health. */
export async function withCheckRepeater(task: TaskStart): Promise<TaskStart> {
  const { runtime, pid_mode, pids_limit } = task.config as DockerTaskConfig;
  // The repeater must die with its container, and the agent must see its children to kill them.
  const isOrdinary = runtime === '' && pid_mode === '';
  // A task that chose its process limit may need all of it.
  const hasSpareProcess = pids_limit <= 0;
  if (!task.isCheckedByClient || !isOrdinary || !hasSpareProcess || !existsSync(repeaterBinary()))
    return task;
  return {
    ...task,
    mounts: [...task.mounts, await programMount(repeaterBinary(), repeaterPath, task.paths)],
  };
}
