// SPDX-License-Identifier: MPL-2.0
// Defaults of the restart, reschedule, update and migrate blocks.

import {
  hour,
  type Input,
  type MigrateStrategy,
  minute,
  type ReschedulePolicy,
  type RestartPolicy,
  second,
  type UpdateStrategy,
} from '@serai/api';
import { isDeployedType, isSystemLike } from '../job-status.ts';
import { isZeroBlock, overlay } from './defaults.ts';

/** The default update strategy of a service job. */
export const defaultUpdate: UpdateStrategy = {
  Stagger: 30 * second,
  MaxParallel: 1,
  HealthCheck: 'checks',
  MinHealthyTime: 10 * second,
  HealthyDeadline: 5 * minute,
  ProgressDeadline: 10 * minute,
  AutoRevert: false,
  AutoPromote: false,
  Canary: 0,
};

const defaultMigrate: MigrateStrategy = {
  MaxParallel: 1,
  HealthCheck: 'checks',
  MinHealthyTime: 10 * second,
  HealthyDeadline: 5 * minute,
};

const serviceRestart: RestartPolicy = {
  Attempts: 2,
  Interval: 30 * minute,
  Delay: 15 * second,
  Mode: 'fail',
  RenderTemplates: false,
};

const batchRestart: RestartPolicy = { ...serviceRestart, Attempts: 3, Interval: 24 * hour };

const serviceReschedule: ReschedulePolicy = {
  Attempts: 0,
  Interval: 0,
  Delay: 30 * second,
  DelayFunction: 'exponential',
  MaxDelay: hour,
  Unlimited: true,
};

const batchReschedule: ReschedulePolicy = {
  Attempts: 1,
  Interval: 24 * hour,
  Delay: 5 * second,
  DelayFunction: 'constant',
  MaxDelay: 0,
  Unlimited: false,
};

const noReschedule: ReschedulePolicy = {
  ...batchReschedule,
  Attempts: 0,
  Interval: 0,
  Delay: 0,
  DelayFunction: '',
};

/** Returns the restart policy of a group that has no `restart` block. */
export function defaultRestartPolicy(jobType: string): RestartPolicy {
  return jobType === 'batch' || jobType === 'sysbatch' ? batchRestart : serviceRestart;
}

/** Returns the reschedule policy of a group that has no `reschedule` block. */
export function defaultReschedulePolicy(jobType: string): ReschedulePolicy {
  if (isSystemLike(jobType)) return noReschedule;
  return jobType === 'batch' ? batchReschedule : serviceReschedule;
}

/**
 * Whether a job has an explicit `update` block. A zero value counts (`max_parallel = 0` disables deployments), except
 * in a stored job, where all fields are zero if there was no block.
 */
export function hasUpdateBlock(update: Input<UpdateStrategy> | null | undefined): boolean {
  if (!isZeroBlock(update)) return true;
  return update?.Stagger !== 0 && Object.values(update ?? {}).some((value) => value === 0);
}

/**
 * Merges a group's update strategy over the job's and the default. Returns null if neither sets one and the job type
 * has no rolling updates.
 */
export function groupUpdate(
  jobType: string,
  ofJob: Input<UpdateStrategy> | null | undefined,
  ofGroup: Input<UpdateStrategy> | null | undefined,
): Input<UpdateStrategy> | null {
  const inherited = hasUpdateBlock(ofJob) ? ofJob : null;
  if (!inherited && !ofGroup && !isDeployedType(jobType)) return null;
  return overlay<UpdateStrategy>(overlay<UpdateStrategy>(defaultUpdate, inherited), ofGroup);
}

/** Merges a group's reschedule policy over the job's and the default. Null for a system job that sets none. */
export function groupReschedule(
  jobType: string,
  ofJob: Input<ReschedulePolicy> | null | undefined,
  ofGroup: Input<ReschedulePolicy> | null | undefined,
): Input<ReschedulePolicy> | null {
  if (!ofJob && !ofGroup && isSystemLike(jobType)) return null;
  return overlay<ReschedulePolicy>(
    overlay<ReschedulePolicy>(defaultReschedulePolicy(jobType), ofJob),
    ofGroup,
  );
}

/** Merges a group's migrate strategy over the job's and the default. Null for a non-service job that sets none. */
export function groupMigrate(
  jobType: string,
  ofJob: Input<MigrateStrategy> | null | undefined,
  ofGroup: Input<MigrateStrategy> | null | undefined,
): Input<MigrateStrategy> | null {
  if (!ofJob && !ofGroup && jobType !== 'service') return null;
  return overlay<MigrateStrategy>(overlay<MigrateStrategy>(defaultMigrate, ofJob), ofGroup);
}

/** Merges a group's restart policy over the default for the job's type. */
export function groupRestart(
  jobType: string,
  ofGroup: Input<RestartPolicy> | null | undefined,
): Input<RestartPolicy> {
  return overlay<RestartPolicy>(defaultRestartPolicy(jobType), ofGroup);
}
