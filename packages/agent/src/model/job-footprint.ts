// SPDX-License-Identifier: MPL-2.0
// Bounds the memory that a client holds for allocations. Each allocation carries its whole job and the environments of
// its tasks, so it must reserve memory in proportion. A node's capacity then bounds the total for any count and any
// number of jobs.

import type { Job, NetworkResource, Service, Task, TaskGroup } from '@serai/api';
import type { SlicedWork } from '#base';
import { groupLabel } from './job-terms.ts';
import { lifecyclePhase } from './resources.ts';

/**
 * Minimum memory that a task group must reserve, as a multiple of the size of its job and its tasks' environments. Jobs
 * that reserve less are rejected.
 */
export const minMemoryPerJobByte = 32;
/**
 * Maximum estimated size in bytes of one task's environment: `env`, `meta` and port variables. This is also the usual
 * limit of Linux. Jobs with more are rejected.
 */
export const maxTaskEnvBytes = 2 * 1024 * 1024;
/** Maximum estimated size in bytes of the environments of all tasks in one group. Jobs with more are rejected. */
export const maxGroupEnvBytes = 8 * 1024 * 1024;
/**
 * Maximum number of characters that interpolation may add to a task's meta, env, driver configuration or services. More
 * fail the task.
 */
export const maxInterpolatedLength = 256 * 1024;

const mebibyte = 1024 * 1024;
/** The variables that every task gets, without the names in them. */
const baseEnvBytes = 1_024;
/** Cost of one variable besides the part of its name and value that the job chooses. */
const variableBytes = 24;
/** Cost of one port variable besides its label. */
const portVariableBytes = 48;
/** Assumed length of a node attribute or a path that a reference resolves to. */
const usualValueLength = 256;

type Variables = Readonly<Record<string, string>> | null;

const sizes = new WeakMap<Job, number>();

/** Returns the size of a job as JSON. Jobs are immutable, so each is measured once. */
export function jobBytes(job: Job): number {
  let bytes = sizes.get(job);
  if (bytes === undefined) {
    bytes = sum(job.TaskGroups, jsonBytes) + jsonBytes({ ...job, TaskGroups: null });
    sizes.set(job, bytes);
  }
  return bytes;
}

/**
 * Returns an error message for the first task group whose task environments are too large, or that reserves too little
 * memory for the size of its job. It pauses regularly so that the event loop can run.
 */
export function* footprintError(job: Job): SlicedWork<string | undefined> {
  const ofJob = measure(job.Meta, job.Dispatched ? job.ParameterizedJob?.MetaOptional : null);
  for (const [i, group] of (job.TaskGroups ?? []).entries()) {
    const error = groupError(job, group, ofJob);
    if (error !== undefined) return `the job is too large: ${error}`;
    if (i % 100 === 99) yield;
  }
  return undefined;
}

function groupError(job: Job, group: TaskGroup, jobMeta: Measured): string | undefined {
  const tasks = group.Tasks ?? [];
  if (tasks.length === 0) return undefined;
  const name = groupLabel(job, group.Name);
  const names = jsonBytes([job.ID, job.ID, job.Name, job.ParentID, group.Name, group.Name]);
  const inherited = merge(jobMeta, measure(group.Meta));
  const shared = baseEnvBytes + names + portBytes(group);
  const longest = Math.max(usualValueLength, names);
  let env = 0;
  let services = addedToServices(group.Services, longestValue(inherited, longest));
  for (const task of tasks) {
    const meta = merge(inherited, measure(task.Meta));
    const own = measure(task.Env);
    const longestMeta = longestValue(meta, longest);
    // Each meta entry becomes two variables.
    const written = shared + 2 * meta.bytes + own.bytes;
    if (written > maxTaskEnvBytes)
      return `the environment of task ${JSON.stringify(task.Name)} in ${name} has about ${kibibytes(written)}, and the limit is ${kibibytes(maxTaskEnvBytes)}; use fewer ports, or move meta and env values into a template file`;
    env += written + 2 * added(meta.references, longest) + added(own.references, longestMeta);
    services += addedToServices(task.Services, longestValue(own, longestMeta));
  }
  if (env > maxGroupEnvBytes)
    return `the environments of the tasks in ${name} have about ${kibibytes(env)} together, and the limit is ${kibibytes(maxGroupEnvBytes)}; each task gets variables for all ports and inherited meta, so split the group`;
  const held = jobBytes(job) + env + services;
  const neededMb = Math.ceil((held * minMemoryPerJobByte) / mebibyte);
  const reservedMb = reservedMemoryMb(tasks);
  if (reservedMb >= neededMb) return undefined;
  return `${name} reserves ${reservedMb} MiB of memory and must reserve at least ${neededMb} MiB, because a client holds about ${kibibytes(held)} of job and environment for each allocation; raise the memory of its tasks, split the job, or move large values into artifacts`;
}

interface Measured {
  readonly bytes: number;
  /** Number of `${...}` references. */
  readonly references: number;
  /** Length of the longest value before interpolation. */
  readonly longest: number;
}

function measure(variables: Variables, emptyKeys?: readonly string[] | null): Measured {
  let bytes = sum(emptyKeys, (key) => variableBytes + key.length);
  let references = 0;
  let longest = 0;
  for (const [key, value] of Object.entries(variables ?? {})) {
    bytes += variableBytes + jsonBytes(key) + jsonBytes(value);
    references += referencesIn(key) + referencesIn(value);
    longest = Math.max(longest, value.length);
  }
  return { bytes, references, longest };
}

function merge(a: Measured, b: Measured): Measured {
  return {
    bytes: a.bytes + b.bytes,
    references: a.references + b.references,
    longest: Math.max(a.longest, b.longest),
  };
}

/** Upper bound for what interpolation adds, if no reference resolves to more than `longest` characters. */
function added(references: number, longest: number): number {
  return Math.min(maxInterpolatedLength, references * longest);
}

/** Upper bound for the longest value in scope once these variables are interpolated and added to it. */
function longestValue(variables: Measured, longestBefore: number): number {
  return Math.max(longestBefore, variables.longest + added(variables.references, longestBefore));
}

function addedToServices(services: readonly Service[] | null, longest: number): number {
  return services?.length ? added(referencesIn(JSON.stringify(services)), longest) : 0;
}

/** Size of the port variables that each task of the group gets. */
function portBytes(group: TaskGroup): number {
  const ofNetworks = (networks: readonly NetworkResource[] | null | undefined, prefix: string): number =>
    sum(networks, ({ ReservedPorts, DynamicPorts }) =>
      sum([...(ReservedPorts ?? []), ...(DynamicPorts ?? [])], ({ Label }) => {
        // Three variables are repeated under the label as written, if that is not a valid name.
        const variables = /^\w*$/.test(Label) ? 7 : 10;
        return variables * (portVariableBytes + prefix.length + Label.length);
      }),
    );
  return (
    ofNetworks(group.Networks, '') +
    sum(group.Tasks, (task) => ofNetworks(task.Resources?.Networks, task.Name))
  );
}

/** The memory that the scheduler reserves: prestart sidecars, plus the largest of the other lifecycle phases. */
function reservedMemoryMb(tasks: readonly Task[]): number {
  const phases = { sidecar: 0, prestart: 0, main: 0, poststop: 0 };
  for (const { Lifecycle, Resources } of tasks) phases[lifecyclePhase(Lifecycle)] += Resources?.MemoryMB ?? 0;
  return phases.sidecar + Math.max(phases.prestart, phases.main, phases.poststop);
}

function referencesIn(text: string): number {
  let count = 0;
  for (let at = text.indexOf('${'); at >= 0; at = text.indexOf('${', at + 2)) count += 1;
  return count;
}

function sum<T>(items: readonly T[] | null | undefined, size: (item: T) => number): number {
  return (items ?? []).reduce((total, item) => total + size(item), 0);
}

const jsonBytes = (value: unknown): number => Buffer.byteLength(JSON.stringify(value));
const kibibytes = (bytes: number): string => `${Math.ceil(bytes / 1024)} KiB`;
