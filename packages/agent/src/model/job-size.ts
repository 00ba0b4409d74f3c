// SPDX-License-Identifier: MPL-2.0
// Bounds the size of a submitted job. A small request can describe a huge job: empty blocks gain defaults, groups
// inherit from the job, and names are copied into services, checks and allocations.

import type { Affinity, Constraint, Input, Job, JobSpec, TaskGroup } from '@serai/api';
import { AppError, regexSize, type SlicedWork } from '#base';
import { nonNullItems } from './canonicalize/defaults.ts';
import { type CanonicalizeOptions, canonicalizeInSlices } from './canonicalize/job.ts';
import { groupCountError } from './validate/list-lengths.ts';

/**
 * Maximum number of repeatable blocks in one job: groups, tasks, services, checks, ports, templates, constraints and so
 * on. Larger jobs are rejected.
 */
export const maxJobBlocks = 25_000;
/** Maximum number of repeatable blocks in one task group. Jobs with more are rejected. */
export const maxGroupBlocks = 5_000;
/** Maximum number of entries in one map of a job, such as `meta` or `env`. Jobs with more are rejected. */
export const maxMapEntries = 2_000;
/**
 * Maximum total number of `meta` entries that the tasks of one group inherit, each of which becomes two environment
 * variables. Jobs with more are rejected.
 */
export const maxInheritedMeta = 50_000;
/**
 * Maximum total length in characters of all strings and map keys in a job, including defaults. Larger jobs are
 * rejected.
 */
export const maxJobLength = 16 * 1024 * 1024;
/**
 * Maximum length in characters of a group name or port label, which each allocation copies. Longer ones are rejected.
 */
export const maxLabelLength = 1_024;
/**
 * Maximum cost of a job's constraints, affinities and spreads. Each costs 10 plus its characters, and a regular
 * expression 4 more per instruction. Those at job level count once per group. Costlier jobs are rejected.
 */
export const maxPlacementCost = 2_000_000;
/**
 * Maximum nesting depth of a job's blocks, maps and lists, well below what agents accept in the RPCs that carry it. Deeper
 * jobs are rejected.
 */
export const maxJobDepth = 64;

type Group = Input<TaskGroup>;

/**
 * Fills in the defaults of a job from an untrusted source.
 * @throws AppError `invalid` if the job is too large, with or without them
 */
export function* canonicalizeSubmitted(input: Input<JobSpec>, options: CanonicalizeOptions): SlicedWork<Job> {
  yield* checkJobSize(input);
  const job = yield* canonicalizeInSlices(input, options);
  if (job !== input) yield* checkJobSize(job);
  return job;
}

/**
 * Checks a job against the size limits, pausing regularly so that the event loop can run.
 * @throws AppError `invalid` that names the exceeded limit
 */
export function* checkJobSize(job: Input<JobSpec>): SlicedWork<void> {
  const tooMany = groupCountError(job);
  if (tooMany !== undefined) throw new AppError('invalid', tooMany);
  const size: Size = { blocks: 0, length: 0, values: 0 };
  measure({ ...job, TaskGroups: null }, size);
  const inherited = placementCost(job);
  const jobMeta = Object.keys(job.Meta ?? {}).length;
  let placement = 0;
  for (const [i, group] of nonNullItems(job.TaskGroups).entries()) {
    const before = size.blocks;
    measure([group], size);
    if (size.blocks - before > maxGroupBlocks)
      throw tooLarge(`Job.TaskGroups[${i}] has more than ${maxGroupBlocks} blocks`, 'split the group');
    checkLabels(group, i);
    if ((jobMeta + Object.keys(group.Meta ?? {}).length) * (group.Tasks?.length ?? 0) > maxInheritedMeta)
      throw tooLarge(
        `the tasks of Job.TaskGroups[${i}] inherit more than ${maxInheritedMeta} meta entries together`,
        'set meta on the tasks that need it',
      );
    size.length += serviceNamesLength(group, (job.Name || job.ID || '').length);
    checkTotals(size);
    placement += [group, ...nonNullItems(group.Tasks)].reduce(
      (sum, each) => sum + placementCost(each),
      inherited,
    );
    if (placement > maxPlacementCost) throw tooCostly();
    if (size.values < valuesPerSlice) continue;
    size.values = 0;
    yield;
  }
}

/** Values that are measured between two pauses. */
const valuesPerSlice = 50_000;

interface Size {
  blocks: number;
  length: number;
  /** measured since the last pause */
  values: number;
}

function tooLarge(cause: string, fix: string): AppError {
  return new AppError('invalid', `the job is too large: ${cause}; ${fix}`);
}

function tooCostly(): AppError {
  return tooLarge(
    `its constraints, affinities and spreads cost more than ${maxPlacementCost}`,
    'use fewer or shorter ones (those of the job count once for each group)',
  );
}

function checkTotals({ blocks, length }: Size): void {
  if (blocks > maxJobBlocks)
    throw tooLarge(`it has more than ${maxJobBlocks} blocks`, 'split it into several jobs');
  if (length > maxJobLength)
    throw tooLarge(
      `with its defaults it has more than ${maxJobLength} characters`,
      'shorten its names and values',
    );
}

function measure(value: unknown, size: Size, depth = 0): void {
  size.values += 1;
  if (typeof value === 'string') size.length += value.length;
  if (typeof value !== 'object' || value === null) return;
  if (depth >= maxJobDepth)
    throw tooLarge(`a value is nested more than ${maxJobDepth} levels deep`, 'pass it as a string');
  if (Array.isArray(value)) {
    for (const item of value) {
      // A null in a list of blocks may become a block.
      if (typeof item === 'object') size.blocks += 1;
      measure(item, size, depth + 1);
    }
  } else {
    const keys = Object.keys(value);
    if (keys.length > maxMapEntries)
      throw tooLarge(
        `a map has more than ${maxMapEntries} entries`,
        'move them into a template or an artifact',
      );
    for (const key of keys) {
      // Field names are short and not the submitter's.
      if (key.length > 32) size.length += key.length;
      const item = (value as Readonly<Record<string, unknown>>)[key];
      // Volumes are blocks that are kept by name.
      if (key === 'Volumes' && typeof item === 'object') size.blocks += Object.keys(item ?? {}).length;
      measure(item, size, depth + 1);
    }
  }
  checkTotals(size);
}

function checkLabels(group: Group, index: number): void {
  const networks = [group.Networks, ...nonNullItems(group.Tasks).map((task) => task.Resources?.Networks)];
  const ports = networks
    .flatMap((list) => nonNullItems(list))
    .flatMap((network) => [...nonNullItems(network.ReservedPorts), ...nonNullItems(network.DynamicPorts)]);
  if ([group.Name, ...ports.map((port) => port.Label)].some((name) => (name ?? '').length > maxLabelLength))
    throw tooLarge(
      `the name or a port label of Job.TaskGroups[${index}] has more than ${maxLabelLength} characters`,
      'shorten it',
    );
}

/** Upper bound for the names of a group's services and checks, once their variables are replaced. */
function serviceNamesLength(group: Group, jobNameLength: number): number {
  let length = 0;
  for (const owner of [group, ...nonNullItems(group.Tasks)]) {
    const base = jobNameLength + (group.Name ?? '').length + (owner.Name ?? '').length;
    for (const { Name: name, Checks: checks } of nonNullItems(owner.Services)) {
      const variables = name ? name.split('${').length - 1 : 1;
      length += ((name ?? '').length + variables * base) * (1 + (checks?.length ?? 0));
    }
  }
  return length;
}

function placementCost(owner: Pick<Group, 'Constraints' | 'Affinities' | 'Spreads'>): number {
  let cost = 0;
  for (const rule of [...nonNullItems(owner.Constraints), ...nonNullItems(owner.Affinities)]) {
    cost += ruleCost(rule);
    if (cost > maxPlacementCost) throw tooCostly();
  }
  for (const { Attribute, SpreadTarget } of nonNullItems(owner.Spreads))
    cost += 10 * (1 + (SpreadTarget?.length ?? 0)) + (Attribute ?? '').length;
  return cost;
}

function ruleCost({ LTarget, RTarget, Operand }: Input<Constraint | Affinity>): number {
  const left = LTarget ?? '';
  const right = RTarget ?? '';
  const cost = 10 + left.length + right.length;
  if (Operand !== 'regexp') return cost;
  // The left side may be a literal, which the pattern then searches on each node.
  return cost + regexSize(right) * (4 + (left.length >> 4));
}
