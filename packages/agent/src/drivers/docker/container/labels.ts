// SPDX-License-Identifier: MPL-2.0
// By what a container is found again, and what its labels tell other tools.

import { AppError } from '#base';
import type { TaskStart } from '../../contract.ts';
import { holderName } from '../config/permissions.ts';

/** Of the start that it belongs to. */
export const taskIdLabel = 'serai.task_id';
/** The task's private directory: a copy of it, under another path, has nothing to do with the container. */
export const stateDirLabel = 'serai.state_dir';
export const nodeIdLabel = 'serai.node_id';
/** Tools that know Nomad look for these. */
const prefix = 'com.hashicorp.nomad.';
export const allocIdLabel = `${prefix}alloc_id`;

/** Of `extra_labels`; `*` stands for anything. */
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

/** @throws AppError `invalid` for a label of the job that misstates whose container it is. */
export function labelsOf(
  task: TaskStart,
  { own, extra }: { readonly own: Readonly<Record<string, string>>; readonly extra: readonly string[] },
): Record<string, string> {
  checkOwnLabels(own, task);
  const wanted = extra.map(
    (glob) =>
      new RegExp(
        `^${glob
          .split('*')
          .map((part) => part.replace(/\W/g, '\\$&'))
          .join('.*')}$`,
      ),
  );
  const added = Object.entries(extraLabels(task)).filter(([name]) => wanted.some((glob) => glob.test(name)));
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

export function ownerLabels(of: {
  readonly nodeId: string;
  readonly stateDir: string;
  readonly taskId: string;
}): Record<string, string> {
  return { [nodeIdLabel]: of.nodeId, [stateDirLabel]: of.stateDir, [taskIdLabel]: of.taskId };
}

/** `<task>-<allocation>`, so that people see whose it is; the daemon takes no other letters. */
export function containerName(taskName: string, allocId: string): string {
  const name = `${taskName.replace(/[^A-Za-z0-9_.-]/g, '_').replace(/^[^A-Za-z0-9]/, 'x')}-${allocId}`;
  // Creating a container removes one of the same name, which must never be the holder of the group's network.
  return name === holderName(allocId) ? `task-${name}` : name;
}
