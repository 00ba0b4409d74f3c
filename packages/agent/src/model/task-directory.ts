// SPDX-License-Identifier: MPL-2.0
// Names a task's directories on its node. Pure.

/**
 * Returns the name of a task's directory within those of its allocation. It is the task's own, unless that is `alloc`,
 * the shared directory, or begins with a dot, as the client's own entries do.
 */
export const taskDirName = (task: string): string =>
  task === 'alloc' || task.startsWith('.') ? `.task-${task}` : task;

/** Returns the task that a directory of an allocation would belong to, or undefined if no task's has that name. */
export function taskOfDir(dir: string): string | undefined {
  const task = dir.replace(/^\.task-/, '');
  return taskDirName(task) === dir ? task : undefined;
}

/** Whether a task can run only on a node with the feature `anyTaskName`. */
export const needsAnyTaskName = (task: string): boolean =>
  taskDirName(task) !== task || ['local', 'private', 'secrets', 'tmp'].includes(task);
