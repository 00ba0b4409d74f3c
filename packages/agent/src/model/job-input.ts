// SPDX-License-Identifier: MPL-2.0
// Decodes jobs in the API's JSON format: {"Job": {…}} as `job inspect` and `job run -output` print it, or the job alone.

import {
  CheckRestart,
  DecodeError,
  decodeInput,
  fieldName,
  type Input,
  JobSpec,
  type Schema,
  TaskGroup,
} from '@serai/api';
import { AppError, isObject, type SlicedWork } from '#base';
import { mapGroupsInSlices } from './canonicalize/group-slices.ts';
import { groupCountError } from './validate/list-lengths.ts';

type Data = Record<string, unknown>;

/** Keys that distinguish an API job from a job file in HCL's JSON syntax. */
const apiKeys: ReadonlySet<string> = new Set([
  'job',
  'id',
  'name',
  'taskgroups',
  'type',
  'datacenters',
  'region',
]);

/**
 * Whether a JSON value is a job in the API's format (`Job`, or job fields at the top level), as opposed to HCL's JSON
 * syntax (`job` with the ID as a key).
 */
export function isApiJson(value: unknown): boolean {
  if (!isObject(value)) return false;
  if (Object.hasOwn(value, 'Job')) return true;
  const keys = Object.keys(value).filter((key) => key !== 'job');
  return !Object.hasOwn(value, 'job') && keys.some((key) => apiKeys.has(key.toLowerCase()));
}

/** Decodes a job in the API's JSON format. @throws AppError that names the invalid field */
export function decodeApiJob(value: unknown): Input<JobSpec> {
  if (!isObject(value)) throw new AppError('invalid', 'a job must be a JSON object');
  const job = Object.hasOwn(value, 'Job') ? value['Job'] : value;
  if (!isObject(job)) throw new AppError('invalid', 'the value of "Job" must be a JSON object');
  try {
    return decodeInput(JobSpec, spreadCheckRestart(job), 'Job');
  } catch (error) {
    if (error instanceof DecodeError) throw new AppError('invalid', error.message, { cause: error });
    throw error;
  }
}

/**
 * Decodes a request body that has a job in its `Job` field, pausing regularly so that the event loop can run.
 * @throws DecodeError that names the invalid field
 */
export function* decodeJobBody(schema: Schema, body: unknown): SlicedWork<unknown> {
  const job = isObject(body) ? body['Job'] : undefined;
  if (!isObject(body) || !isObject(job)) return decodeInput(schema, body);
  const { TaskGroups: groups, ...rest } = job;
  if (!Array.isArray(groups)) return decodeInput(schema, { ...body, Job: spreadCheckRestart(job) });
  const tooLong = groupCountError({ TaskGroups: groups });
  if (tooLong !== undefined) throw new AppError('invalid', tooLong);
  const decoded = decodeInput(schema, { ...body, Job: rest }) as Data;
  const TaskGroups = yield* mapGroupsInSlices(groups, (group: unknown, i) =>
    decodeInput(TaskGroup, isObject(group) ? spreadInGroup(group) : group, `Job.TaskGroups[${i}]`),
  );
  return { ...decoded, Job: { ...(decoded['Job'] as Data), TaskGroups } };
}

/** A service of the API may hold a check_restart for all its checks; a stored service has it in each check. */
function spreadCheckRestart(job: Data): Data {
  return mapField(job, 'TaskGroups', spreadInGroup);
}

function spreadInGroup(group: Data): Data {
  const services = (owner: Data): Data => mapField(owner, 'Services', spreadInService);
  return services(mapField(group, 'Tasks', services));
}

function mapField(owner: Data, field: string, change: (item: Data) => Data): Data {
  const list = owner[field];
  if (!Array.isArray(list)) return owner;
  return { ...owner, [field]: list.map((item: unknown) => (isObject(item) ? change(item) : item)) };
}

function spreadInService(service: Data): Data {
  if (!isObject(service['CheckRestart'])) return service;
  // Only known fields are copied: unknown ones would be multiplied by the number of checks.
  const shared: Data = {};
  for (const [key, value] of Object.entries(service['CheckRestart'])) {
    const name = fieldName(CheckRestart, key);
    if (name !== undefined) shared[name] = value;
  }
  return mapField(service, 'Checks', (check) => {
    const own = isObject(check['CheckRestart']) ? check['CheckRestart'] : {};
    const given = Object.fromEntries(Object.entries(own).filter(([, value]) => value !== null));
    return { ...check, CheckRestart: { ...shared, ...given } };
  });
}
