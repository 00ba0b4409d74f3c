// SPDX-License-Identifier: MPL-2.0
// Validates a canonicalized job, and reports all errors rather than only the first.

import { Job, TaskGroup } from '@serai/api';
import { runToCompletion, type SlicedWork } from '#base';
import { mapGroupsInSlices } from '../canonicalize/group-slices.ts';
import { isComposeJob } from '../healthcheck.ts';
import { isSystemLike, jobTypes } from '../job-status.ts';
import { ErrorList, quote } from './error-list.ts';
import { validateGroup } from './group.ts';
import { groupCountError, validateListLengths } from './list-lengths.ts';
import { hasNulCharacter } from './path.ts';
import { validateLaunch } from './periodic.ts';
import { validateAffinities, validateConstraints, validateSpreads } from './placement.ts';
import { validateGroupOrder, validateSchedules } from './release.ts';
import { jobWarnings, type WarningOptions } from './warnings/warnings.ts';

/** The cluster settings that job validation depends on, such as the highest allowed priority. */
export interface ValidateOptions extends WarningOptions {
  /** highest priority that the servers' configuration (job_max_priority) allows */
  readonly maxPriority?: number;
}

/** The errors and warnings from validating a job. */
export interface JobValidation {
  /** One message per error. Those of a group or task are nested under its heading. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

/** Highest job priority when `server.job_max_priority` is not set. Jobs with a higher one are rejected. */
export const defaultMaxPriority = 100;
/** Maximum size in bytes of a job ID, which becomes part of keys and paths. Longer IDs are rejected. */
export const maxJobIdBytes = 1_024;
/** Maximum number of jobs in a job's `depends_on`. */
const maxJobDependencies = 32;

/** Validates everything about a job that can be checked without a cluster. Driver names are checked elsewhere. */
export function validateJob(job: Job, options: ValidateOptions = {}): JobValidation {
  return runToCompletion(validateInSlices(job, options));
}

/** Validates a job, pausing regularly so that a large submitted job does not block the event loop. */
export function* validateInSlices(job: Job, options: ValidateOptions = {}): SlicedWork<JobValidation> {
  const errors = new ErrorList();
  const tooLong = groupCountError(job);
  if (tooLong !== undefined) return { errors: [tooLong], warnings: [] };
  validateListLengths(errors, Job, { value: { ...job, TaskGroups: null }, path: 'Job' });
  yield* mapGroupsInSlices(job.TaskGroups ?? [], (value, i) =>
    validateListLengths(errors, TaskGroup, { value, path: `Job.TaskGroups[${i}]` }),
  );
  if (errors.messages.length > 0) return { errors: errors.messages, warnings: [] };
  validateNames(errors, job);
  validateType(errors, job);
  const maxPriority = options.maxPriority ?? defaultMaxPriority;
  errors.addIf(
    job.Priority < 1 || job.Priority > maxPriority,
    `job priority must be between [1, ${maxPriority}]`,
  );
  validateWhere(errors, job);
  validateConstraints(errors, job.Constraints, 'job');
  if (!isSystemLike(job.Type)) {
    validateAffinities(errors, job.Affinities);
    validateSpreads(errors, job.Spreads);
  } else {
    errors.addIf((job.Affinities?.length ?? 0) > 0, 'System jobs may not have an affinity block');
    errors.addIf((job.Spreads?.length ?? 0) > 0, 'System jobs may not have a spread block');
  }
  yield* validateGroups(errors, job);
  validateGroupOrder(errors, job);
  validateSchedules(errors, job);
  validateLaunch(errors, job);
  validateUi(errors, job);
  validateDependencies(errors, job);
  return { errors: errors.messages, warnings: yield* jobWarnings(job, options) };
}

function validateNames(errors: ErrorList, job: Job): void {
  errors.addIf(job.Region === '', 'Missing job region');
  if (job.ID === '') errors.add('Missing job ID');
  errors.addIf(job.ID.includes(' '), 'Job ID contains a space');
  errors.addIf(hasNulCharacter(job.ID), 'Job ID contains a null character');
  errors.addIf(Buffer.byteLength(job.ID) > maxJobIdBytes, `Job ID is longer than ${maxJobIdBytes} bytes`);
  if (job.Name === '') errors.add('Missing job name');
  errors.addIf(hasNulCharacter(job.Name), 'Job Name contains a null character');
  errors.addIf(job.Namespace === '', 'Job must be in a namespace');
}

function validateType(errors: ErrorList, job: Job): void {
  if (job.Type === '') errors.add('Missing job type');
  else if (job.Type === 'core') errors.add('job type cannot be core');
  else if (!jobTypes.some((type) => type === job.Type)) errors.add(`Invalid job type: ${quote(job.Type)}`);
  const isDispatched = job.ParameterizedJob !== null && job.Dispatched;
  errors.addIf(
    job.Payload !== null && job.Payload !== '' && !isDispatched,
    "job can't be submitted with a payload, only dispatched",
  );
}

function validateDependencies(errors: ErrorList, { ID, DependsOn }: Job): void {
  const ids = DependsOn ?? [];
  errors.addIf(ids.length > maxJobDependencies, `depends_on may name at most ${maxJobDependencies} jobs`);
  errors.addIf(ids.includes(ID), 'depends_on names the job itself');
  errors.addIf(
    ids.some((id) => id === '' || id.includes(' ') || hasNulCharacter(id) || id.length > maxJobIdBytes),
    'depends_on must be a list of job IDs',
  );
}

function validateWhere(errors: ErrorList, job: Job): void {
  const datacenters = job.Datacenters ?? [];
  errors.addIf(datacenters.length === 0 && job.Multiregion === null, 'Missing job datacenters');
  errors.addIf(
    datacenters.some((datacenter) => datacenter === ''),
    'Job datacenter must be non-empty string',
  );
  errors.addIf(
    job.NodePool !== '' && !/^[a-zA-Z0-9_-]{1,128}$/.test(job.NodePool),
    `Invalid node pool name ${quote(job.NodePool)}`,
  );
}

function* validateGroups(errors: ErrorList, job: Job): SlicedWork<void> {
  const groups = job.TaskGroups ?? [];
  errors.addIf(groups.length === 0, 'Missing job task groups');
  const noun = isComposeJob(job) ? 'Service' : 'Task group';
  const first = new Map<string, number>();
  yield* mapGroupsInSlices(groups, (group, i) => {
    const before = first.get(group.Name);
    if (group.Name === '') errors.add(`Job task group ${i + 1} missing name`);
    else if (before === undefined) first.set(group.Name, i + 1);
    else errors.add(`Job task group ${i + 1} redefines '${group.Name}' from group ${before}`);
    errors.addIf(
      job.Type === 'system' && group.Count > 1,
      `Job task group ${group.Name} has count ${group.Count}. Count cannot exceed 1 with ${job.Type} scheduler`,
    );
    errors.nest(`${noun} ${group.Name} validation failed`, (inner) => validateGroup(inner, group, job));
  });
}

/** Validates a job's `ui` block. Links must be HTTP(S) URLs, never scripts. */
function validateUi(errors: ErrorList, job: Job): void {
  for (const link of job.UI?.Links ?? []) {
    errors.addIf(
      !/^https?:\/\//i.test(link.URL),
      `ui link ${quote(link.Label)} must be an http or https URL; got ${quote(link.URL)}`,
    );
  }
}
