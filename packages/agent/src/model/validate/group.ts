// SPDX-License-Identifier: MPL-2.0
// Validates a task group.

import { formatDuration, type Job, type ScalingPolicy, type TaskGroup } from '@serai/api';
import { isGatewayGroup } from '../canonicalize/group.ts';
import { isComposeJob } from '../healthcheck.ts';
import { isDeployedType, isSystemLike } from '../job-status.ts';
import { type ErrorList, quote } from './error-list.ts';
import { validateGroupNetworks } from './network.ts';
import { hasNulCharacter } from './path.ts';
import { validateAffinities, validateConstraints, validateSpreads } from './placement.ts';
import {
  validateDisconnect,
  validateGroupRestart,
  validateMigrate,
  validateReschedule,
  validateUpdate,
} from './policies.ts';
import { validateGroupRelease } from './release.ts';
import { validateGroupServices } from './service/service.ts';
import { validateSurge } from './surge.ts';
import { validateTask } from './task/task.ts';
import { validateTaskOrder } from './task-order.ts';
import { validateVolumes } from './volumes/volume.ts';

/** MiB */
const minDiskMb = 10;
/**
 * Maximum number of tasks in one group. A client reconsiders all of them whenever one changes, and stores them together.
 * Jobs with more are rejected.
 */
const maxGroupTasks = 128;

/** Adds the validation errors of a task group and its tasks to `errors`. */
export function validateGroup(errors: ErrorList, group: TaskGroup, job: Job): void {
  if (group.Name === '') errors.add('Missing task group name');
  errors.addIf(hasNulCharacter(group.Name), 'Task group name contains a null character');
  // Names are keys of plain objects, where this one would set the prototype.
  errors.addIf(group.Name === '__proto__', 'Task group name "__proto__" is reserved');
  // As in Nomad, so that a job file's paths such as `../alloc` have one meaning.
  const hasAllocTask = group.Tasks?.some(({ Name }) => Name === 'alloc') === true;
  errors.addIf(hasAllocTask && !isComposeJob(job), 'Task name "alloc" is reserved');
  errors.addIf(group.Count < 0, "Task group count can't be negative");
  errors.addIf((group.Tasks?.length ?? 0) === 0 && !isGatewayGroup(group), 'Missing tasks for task group');
  errors.addIf(
    (group.Tasks?.length ?? 0) > maxGroupTasks,
    `Task group has ${group.Tasks?.length} tasks; at most ${maxGroupTasks} are allowed: use "count", or several groups`,
  );
  errors.addIf((group.ShutdownDelay ?? 0) < 0, 'ShutdownDelay must be a positive value');
  errors.addIf((group.MaxRunDuration ?? 0) < 0, 'max_run_duration must be a positive value');
  errors.addIf(
    (group.MaxRunDuration ?? 0) > 0 && isDeployedType(job.Type),
    `Job type ${quote(job.Type)} does not allow max_run_duration: it applies to batch and sysbatch jobs`,
  );
  validateDisconnect(errors, group);
  validateConstraints(errors, group.Constraints, 'group');
  if (isSystemLike(job.Type)) {
    errors.addIf((group.Affinities?.length ?? 0) > 0, 'System jobs may not have an affinity block');
    errors.addIf((group.Spreads?.length ?? 0) > 0, 'System jobs may not have a spread block');
  } else {
    validateAffinities(errors, group.Affinities);
    validateSpreads(errors, group.Spreads);
  }
  validateGroupPolicies(errors, group, job);
  validateSurge(errors, group, job);
  validateGroupRelease(errors, group, job);
  validateDisk(errors, group);
  if (group.Scaling) validateScaling(errors, group.Scaling, group);
  validateVolumes(errors, group, job);
  validateGroupNetworks(errors, group);
  validateGroupServices(errors, group);
  validateTasks(errors, group, job);
}

function validateGroupPolicies(errors: ErrorList, group: TaskGroup, job: Job): void {
  if (group.RestartPolicy) validateGroupRestart(errors, group.RestartPolicy);
  else errors.add(`Task Group ${group.Name} should have a restart policy`);
  if (group.ReschedulePolicy) {
    if (isSystemLike(job.Type)) errors.add('System jobs should not have a reschedule policy');
    else validateReschedule(errors, group.ReschedulePolicy);
  }
  if (group.Update) {
    errors.addIf(
      job.Type === 'system' && group.Update.Canary > 100,
      `canary is a percentage of the nodes in a system job and must be at most 100; got ${group.Update.Canary}`,
    );
    if (isDeployedType(job.Type))
      errors.nest('Update block validation failed', (inner) => validateUpdateOf(inner, group));
    else errors.add(`Job type ${quote(job.Type)} does not allow update block`);
  }
  if (group.Migrate) {
    if (job.Type === 'service') validateMigrate(errors, group.Migrate);
    else errors.add(`Job type ${quote(job.Type)} does not allow migrate block`);
  }
}

function validateUpdateOf(errors: ErrorList, group: TaskGroup): void {
  if (group.Update) validateUpdate(errors, group.Update);
}

function validateDisk(errors: ErrorList, group: TaskGroup): void {
  const disk = group.EphemeralDisk;
  if (!disk) {
    errors.add(`Task Group ${group.Name} should have an ephemeral disk object`);
    return;
  }
  errors.addIf(disk.SizeMB < minDiskMb, `minimum DiskMB value is ${minDiskMb}; got ${disk.SizeMB}`);
}

function validateScaling(errors: ErrorList, scaling: ScalingPolicy, group: TaskGroup): void {
  errors.nest('Scaling policy invalid', (inner) => {
    inner.addIf(scaling.Min < 0, 'minimum count must be specified and non-negative');
    inner.addIf(scaling.Max < scaling.Min, 'maximum count must not be less than minimum count');
    inner.addIf(
      group.Count < scaling.Min,
      `task group count must not be less than minimum count in scaling policy; got ${group.Count}, need at least ${scaling.Min}`,
    );
    inner.addIf(
      group.Count > scaling.Max && scaling.Max >= scaling.Min,
      `task group count must not be greater than maximum count in scaling policy; got ${group.Count}, need at most ${scaling.Max}`,
    );
  });
}

function validateTasks(errors: ErrorList, group: TaskGroup, job: Job): void {
  const first = new Map<string, number>();
  let leaders = 0;
  for (const [i, task] of (group.Tasks ?? []).entries()) {
    const before = first.get(task.Name);
    if (task.Name === '') errors.add(`Task ${i + 1} missing name`);
    else if (before === undefined) first.set(task.Name, i + 1);
    else errors.add(`Task ${i + 1} redefines '${task.Name}' from task ${before}`);
    if (task.Leader) leaders += 1;
    errors.nest(`Task ${task.Name} validation failed`, (inner) => {
      validateTask(inner, task, group);
      const deadline = group.Update?.ProgressDeadline ?? 0;
      inner.addIf(
        !isSystemLike(job.Type) && deadline > 0 && task.KillTimeout > deadline,
        `KillTimeout (${formatDuration(task.KillTimeout)}) longer than the group's ProgressDeadline (${formatDuration(deadline)})`,
      );
      inner.addIf(
        isSystemLike(job.Type) && (task.Affinities?.length ?? 0) > 0,
        'System jobs may not have an affinity block',
      );
    });
  }
  errors.addIf(leaders > 1, 'Only one task may be marked as leader');
  if ((group.Tasks?.length ?? 0) <= maxGroupTasks) validateTaskOrder(errors, group.Tasks ?? [], job);
}
