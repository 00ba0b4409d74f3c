// SPDX-License-Identifier: MPL-2.0
// Canonicalizes a job into its stored form, with every field present and every default filled in. Idempotent.

import {
  DecodeError,
  decode,
  type Input,
  Job,
  type JobSpec,
  type MultiregionRegion,
  type ParameterizedJobConfig,
  type PeriodicConfig,
  type Schema,
  type Static,
  TaskGroup,
  type UpdateStrategy,
} from '@serai/api';
import { AppError, runToCompletion, type SlicedWork } from '#base';
import { isDeployedType } from '../job-status.ts';
import { mapNonNull, nonNullItems, overlay, stringOr, withDefaultWeight } from './defaults.ts';
import { canonicalizeGroup } from './group.ts';
import { mapGroupsInSlices } from './group-slices.ts';
import { normalize } from './normalize.ts';
import { defaultUpdate, hasUpdateBlock } from './policies.ts';

/** The region, namespace and node pool that a submitted job gets if it names none. */
export interface CanonicalizeOptions {
  /** The region of the agent that receives the job. */
  readonly region?: string;
  /** namespace of the request */
  readonly namespace?: string;
  /** default pool of the namespace */
  readonly nodePool?: string;
}

/** The priority of a job that sets none. */
export const defaultPriority = 50;

/** Jobs that are already canonical, so that later steps in this process can skip the work. */
const completeJobs = new WeakSet<object>();

/** Fills in all of a job's defaults. Rejecting invalid values is left to validation. */
export function canonicalizeJob(input: Input<JobSpec>, options: CanonicalizeOptions = {}): Job {
  return runToCompletion(canonicalizeInSlices(input, options));
}

/** Fills in all of a job's defaults, pausing regularly so that a large submitted job does not block the event loop. */
export function* canonicalizeInSlices(
  input: Input<JobSpec>,
  options: CanonicalizeOptions = {},
): SlicedWork<Job> {
  if (completeJobs.has(input)) return inPool(input as Job, options.nodePool);
  const job = yield* withDefaults(input, options);
  completeJobs.add(job);
  return job;
}

/** Sets the node pool, the only default that an earlier step may have left open. */
function inPool(job: Job, pool = 'default'): Job {
  return job.NodePool === '' && pool !== '' ? { ...job, NodePool: pool } : job;
}

function* withDefaults(input: Input<JobSpec>, options: CanonicalizeOptions): SlicedWork<Job> {
  const id = input.ID ?? '';
  const name = stringOr(input.Name, id);
  const type = stringOr(input.Type, 'service');
  const namespace = stringOr(input.Namespace, options.namespace ?? 'default');
  const parent = {
    jobId: id,
    jobName: name,
    jobType: type,
    namespace,
    consulNamespace: input.ConsulNamespace ?? '',
    update: input.Update,
    reschedule: input.Reschedule,
    migrate: input.Migrate,
  };
  const { Reschedule: _reschedule, Migrate: _migrate, ...rest } = input;
  const job: Input<Job> = {
    ...rest,
    ID: id,
    Name: name,
    Type: type,
    Namespace: namespace,
    Region: stringOr(input.Region, options.region ?? 'global'),
    NodePool: stringOr(input.NodePool, options.nodePool ?? 'default'),
    Priority: input.Priority || defaultPriority,
    Datacenters: (input.Datacenters?.length ?? 0) > 0 ? input.Datacenters : ['*'],
    Affinities: mapNonNull(input.Affinities, withDefaultWeight),
    Spreads: mapNonNull(input.Spreads, withDefaultWeight),
    Update: canonicalizeJobUpdate(type, input.Update),
    Periodic: input.Periodic ? canonicalizePeriodic(input.Periodic) : null,
    ParameterizedJob: input.ParameterizedJob ? canonicalizeParameterized(input.ParameterizedJob) : null,
    Multiregion: input.Multiregion ? canonicalizeMultiregion(input.Multiregion) : null,
    TaskGroups: null,
  };
  const groups = yield* mapGroupsInSlices(nonNullItems(input.TaskGroups), (group, i) =>
    complete(TaskGroup, canonicalizeGroup(group, parent), `Job.TaskGroups[${i}]`),
  );
  return { ...complete(Job, job, 'Job'), TaskGroups: groups.length > 0 ? groups : null };
}

function complete<S extends Schema>(schema: S, value: unknown, path: string): Static<S> {
  try {
    return normalize(schema as Schema<Static<S>>, decode(schema, value, path));
  } catch (error) {
    if (error instanceof DecodeError) throw new AppError('invalid', error.message, { cause: error });
    throw error;
  }
}

/** Only stagger and max_parallel are kept at job level, for readers of older versions; the groups hold the rest. */
function canonicalizeJobUpdate(
  jobType: string,
  update: Input<UpdateStrategy> | null | undefined,
): Input<UpdateStrategy> {
  if (!hasUpdateBlock(update) && !isDeployedType(jobType)) return {};
  return {
    Stagger: update?.Stagger || defaultUpdate.Stagger,
    MaxParallel: update?.MaxParallel ?? defaultUpdate.MaxParallel,
  };
}

function canonicalizePeriodic(periodic: Input<PeriodicConfig>): Input<PeriodicConfig> {
  return {
    ...periodic,
    Enabled: periodic.Enabled ?? true,
    SpecType: stringOr(periodic.SpecType, 'cron'),
    TimeZone: stringOr(periodic.TimeZone, 'UTC'),
  };
}

function canonicalizeParameterized(config: Input<ParameterizedJobConfig>): Input<ParameterizedJobConfig> {
  return { ...config, Payload: stringOr(config.Payload, 'optional') };
}

type RegionInput = Input<Static<typeof MultiregionRegion>>;

function canonicalizeMultiregion(
  multiregion: NonNullable<Input<Job>['Multiregion']>,
): NonNullable<Input<Job>['Multiregion']> {
  return {
    Strategy: overlay({ MaxParallel: 0, OnFailure: '' }, multiregion.Strategy),
    Regions: mapNonNull(multiregion.Regions, (region: RegionInput) => ({
      ...region,
      Count: region.Count ?? 1,
    })),
  };
}
