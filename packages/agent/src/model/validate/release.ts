// SPDX-License-Identifier: MPL-2.0
// Validates the settings that add steps to a service job's deployments: `depends_on`, `run` and `pin_images`.

import type { Job, TaskGroup } from '@serai/api';
import { findTaskGroup } from '../alloc.ts';
import { hasReleaseStep, isContainerTask, isPinnable, runsOnce } from '../release/release.ts';
import { scheduledGroups, scheduleError, scheduleOfGroup } from '../service-schedule.ts';
import { type ErrorList, quote } from './error-list.ts';

/** Maximum number of `depends_on` blocks in one group. Jobs with more are rejected. */
const maxGroupDependencies = 32;

const conditions = ['started', 'healthy', 'completed'];

/** Adds the errors of a task group's `depends_on`, `run`, `pin_images` and `keep_image_volumes` to `errors`. */
export function validateGroupRelease(errors: ErrorList, group: TaskGroup, job: Job): void {
  errors.addIf(
    group.KeepImageVolumes === true && !group.Update?.PinImages,
    'keep_image_volumes needs update { pin_images = true }',
  );
  if (!hasReleaseStep(group)) return;
  if (job.Type !== 'service') {
    errors.add(`Job type ${quote(job.Type)} does not allow depends_on, run or pin_images in a group`);
    return;
  }
  validateRun(errors, group);
  const dependencies = group.DependsOn ?? [];
  errors.addIf(
    dependencies.length > maxGroupDependencies,
    `A group may have at most ${maxGroupDependencies} depends_on blocks`,
  );
  for (const { Name, Condition } of dependencies.slice(0, maxGroupDependencies)) {
    const other = findTaskGroup(job, Name);
    const block = `depends_on ${quote(Name)}`;
    errors.addIf(!other, `${block} names no group of this job`);
    if (Condition && !conditions.includes(Condition))
      errors.add(`${block} has the condition ${quote(Condition)}; must be started, healthy or completed`);
    if (other && Condition === 'completed' && !runsOnce(other))
      errors.add(`${block} waits for a group that never completes: give that group run = "once"`);
  }
}

function validateRun(errors: ErrorList, { Run, Count, Update, ReschedulePolicy }: TaskGroup): void {
  if (Run === 'once') {
    errors.addIf(Count > 1, `A group with run = "once" has at most one instance; got count = ${Count}`);
    errors.addIf(
      Boolean(ReschedulePolicy?.Unlimited || ReschedulePolicy?.Attempts),
      'A group with run = "once" is not rescheduled: to retry it, use a restart block',
    );
  } else if (Run === 'until_success')
    errors.addIf(Boolean(Update?.Canary), 'A group with run = "until_success" cannot have canaries');
  else if (Run) errors.add(`Invalid run ${quote(Run)}; must be once or until_success`);
}

/** Checks the groups of scheduled Compose services. */
export function validateSchedules(errors: ErrorList, job: Job): void {
  for (const group of scheduledGroups(job)) {
    const problem = group.Count > 0 ? 'needs count = 0' : scheduleError(scheduleOfGroup(group));
    if (problem) errors.add(`The schedule of task group ${group.Name} ${problem}`);
  }
}

/** Checks that the order of a job's groups has no cycle, and that all groups take part in its deployments. */
export function validateGroupOrder(errors: ErrorList, job: Job): void {
  const groups = job.TaskGroups ?? [];
  if (job.Type !== 'service' || !groups.some(hasReleaseStep)) return;
  for (const { Name, Update } of groups)
    errors.addIf(
      !Update?.MaxParallel,
      `Task group ${Name} has max_parallel = 0, but depends_on, run and pin_images need a deployment of all groups`,
    );
  const waiting = new Map(
    groups.map(({ Name, DependsOn }) => [Name, (DependsOn ?? []).slice(0, maxGroupDependencies)]),
  );
  for (let size = -1; size !== waiting.size; ) {
    size = waiting.size;
    for (const [name, others] of waiting)
      if (!others.some(({ Name }) => waiting.has(Name))) waiting.delete(name);
  }
  errors.addIf(
    waiting.size > 0,
    `depends_on has a cycle, so these groups never start: ${[...waiting.keys()].slice(0, 10).join(', ')}`,
  );
}

/** Returns a warning for each container to which a group's `pin_images` can't apply. */
export function releaseWarnings({ Update, Tasks }: TaskGroup): string[] {
  return (Update?.PinImages ? (Tasks ?? []) : [])
    .filter((task) => isContainerTask(task) && !isPinnable(task))
    .map(
      ({ Name }) =>
        `pin_images does not apply to task ${quote(Name)}, whose image or auth comes from an archive or a variable`,
    );
}
