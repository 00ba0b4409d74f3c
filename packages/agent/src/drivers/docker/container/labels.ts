// SPDX-License-Identifier: MPL-2.0
// Container names and labels, by which the driver finds its containers and other tools identify them.

import { AppError, matchesAnyGlob } from '#base';
import type { TaskStart } from '../../contract.ts';
import { pauseContainerName } from '../config/permissions.ts';

/**
 * The key of the Docker container label that holds the driver's task ID, which is new each time a task is started. The
 * driver uses it to match containers to the client's tasks.
 */
export const taskIdLabel = 'serai.task_id';
/**
 * The key of the Docker container label that holds the path of the task's private state directory, which tells which
 * agent owns the container. A copy of the directory at another path does not own it.
 */
export const stateDirLabel = 'serai.state_dir';
/** The key of the Docker container label that holds the ID of the node that created the container. */
export const nodeIdLabel = 'serai.node_id';
/** The key of the label that a kept container has: the ID of the allocation that its instance's containers began with. */
export const firstAllocLabel = 'serai.first_alloc_id';
/** The key of the label that holds the digest of what a kept container was created with. */
export const definitionLabel = 'serai.definition';
/** Nomad's label prefix, which monitoring tools look for. */
const prefix = 'com.hashicorp.nomad.';
/** The key of the Docker container label that holds the ID of the allocation that created the container. */
export const allocIdLabel = `${prefix}alloc_id`;

/** The labels that the patterns in `extra_labels` can select. */
function extraLabels(task: TaskStart): Readonly<Record<string, string>> {
  return {
    job_name: task.jobName,
    job_id: task.owner.jobId,
    task_group_name: task.owner.groupName,
    task_name: task.taskName,
    namespace: task.owner.namespace,
    node_name: task.owner.nodeName,
    node_id: task.owner.nodeId,
    short_alloc_id: task.allocId.slice(0, 8),
  };
}

/**
 * Returns the labels of a task's container.
 * @throws AppError `invalid` if a label in the job misrepresents the container's owner
 */
export function containerLabels(
  task: TaskStart,
  { own, extra }: { readonly own: Readonly<Record<string, string>>; readonly extra: readonly string[] },
): Record<string, string> {
  checkOwnLabels(own, task);
  const added = Object.entries(extraLabels(task)).filter(([name]) => matchesAnyGlob(extra, name));
  return {
    ...own,
    ...Object.fromEntries(added.map(([name, value]) => [prefix + name, value])),
    [allocIdLabel]: task.allocId,
    ...ownerLabels({ nodeId: task.owner.nodeId, stateDir: task.paths.stateDir, taskId: task.id }),
  };
}

/** Log shippers and monitoring attribute containers by these labels. */
function checkOwnLabels(own: Readonly<Record<string, string>>, task: TaskStart): void {
  const facts: Readonly<Record<string, string>> = { ...extraLabels(task), alloc_id: task.allocId };
  for (const [name, value] of Object.entries(own)) {
    const isForged = name.startsWith(prefix) && facts[name.slice(prefix.length)] !== value;
    if (isForged || name.startsWith('serai.'))
      throw new AppError(
        'invalid',
        `the label ${JSON.stringify(name)} is reserved for the agent; remove it from "labels"`,
      );
  }
}

function ownerLabels(of: {
  readonly nodeId: string;
  readonly stateDir: string;
  readonly taskId: string;
}): Record<string, string> {
  return { [nodeIdLabel]: of.nodeId, [stateDirLabel]: of.stateDir, [taskIdLabel]: of.taskId };
}

/** Returns a container's name, `<task>-<allocation>`, replacing characters that the daemon rejects. */
export function containerName(taskName: string, allocId: string): string {
  const name = `${taskName.replace(/[^A-Za-z0-9_.-]/g, '_').replace(/^[^A-Za-z0-9]/, 'x')}-${allocId}`;
  // Creating a container removes one of the same name, which must never be the group's pause container.
  return name === pauseContainerName(allocId) ? `task-${name}` : name;
}
