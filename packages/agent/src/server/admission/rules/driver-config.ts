// SPDX-License-Identifier: MPL-2.0

import type { Job, Task, TaskGroup } from '@serai/api';
import type { SlicedWork } from '#base';
import { isComposeJob, isDriverUsable, isNomadNode, taskConfigProblems } from '#model';
import type { StateReader } from '#state';
import type { AdmissionInput, AdmissionResult, AdmissionRule } from '../rule.ts';
import { storedTasks } from '../stored-tasks.ts';

/** Number of driver `config` errors after which a job's other tasks are not checked, and the most warnings kept. */
const maxConfigMessages = 50;
/** Tasks that are checked between two pauses. An ordinary job needs no pause, which would queue it behind other work. */
const tasksPerSlice = 16;

/**
 * Admission rule: each task's `config` must fit the schema of its driver. A mistake is only a warning if the stored job
 * has it too, so that the job can still be updated, or if a Nomad client, whose drivers have other schemas, could run it.
 */
export const driverConfigRule: AdmissionRule = { name: 'driver config', skipForDerivedJobs: true, check };

function* check(job: Job, { state }: AdmissionInput): SlicedWork<AdmissionResult> {
  const errors: string[] = [];
  const warnings: string[] = [];
  const stored = storedTasks(state, job);
  const isCompose = isComposeJob(job);
  let checked = 0;
  const onNomad = new Map<string, boolean>();
  const storedMessages = (task: Task, group: TaskGroup): string[] => {
    const before = stored(task, group);
    return before
      ? taskConfigProblems(before.task, before.group, isCompose).map(({ message }) => message)
      : [];
  };
  for (const group of job.TaskGroups ?? [])
    for (const task of group.Tasks ?? []) {
      if (errors.length >= maxConfigMessages) break;
      if (++checked % tasksPerSlice === 0) yield;
      const problems = taskConfigProblems(task, group, isCompose);
      if (problems.length === 0) continue;
      if (!onNomad.has(task.Driver)) onNomad.set(task.Driver, hasNomadClient(state, task.Driver));
      const known = storedMessages(task, group);
      for (const { message, isWarning } of problems)
        (isWarning || onNomad.get(task.Driver) || known.includes(message) ? warnings : errors).push(message);
    }
  return { errors, warnings: warnings.slice(0, maxConfigMessages) };
}

function hasNomadClient(state: StateReader, driver: string): boolean {
  for (const node of state.nodes()) if (isNomadNode(node) && isDriverUsable(driver, node)) return true;
  return false;
}
