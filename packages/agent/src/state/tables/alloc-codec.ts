// SPDX-License-Identifier: MPL-2.0
// The compact stored form of an allocation: an array of its fields by position, with 0 for zero values. The older form,
// a plain object, is still read.

import {
  AllocatedResources,
  type Allocation,
  type AllocMetric,
  allocStateField,
  type NodeScoreMeta,
  TaskState,
} from '@serai/api';
import { AppError } from '#base';
import { JsonByteWriter } from './json-bytes.ts';
import { ObjectMemo } from './object-memo.ts';
import { restoreZeroFields, stripZeroFields } from './packing.ts';

/**
 * Format version of a stored allocation, and the first element of its array. A higher number comes from a newer
 * release.
 */
export const allocFormatVersion = 2;

/** The string fields, in stored order. Only append to this list, since stored rows depend on the positions. */
const texts = [
  'ID',
  'Namespace',
  'EvalID',
  'Name',
  'NodeID',
  'NodeName',
  'JobID',
  'TaskGroup',
  'DesiredStatus',
  'DesiredDescription',
  'ClientStatus',
  'ClientDescription',
  'PreviousAllocation',
  'NextAllocation',
  'DeploymentID',
  'FollowupEvalID',
  'PreemptedByAllocation',
  'SigningKeyID',
] as const satisfies readonly (keyof Allocation)[];

type Packed = readonly unknown[];

const taskStates = { kind: 'map', of: () => TaskState } as const;
const none = 0;

const out = new JsonByteWriter();
const sharedResources = new ObjectMemo((resources: AllocatedResources) =>
  JSON.stringify(stripZeroFields(AllocatedResources, resources)),
);
/** The previous row's score names, reused while they stay the same. */
let lastNames: readonly string[] = [];

/** Encodes an allocation as compact JSON. Its job is stored as a reference: (create index, version). */
export function encodeAlloc(alloc: Allocation): Buffer {
  out.begin();
  out.number(allocFormatVersion);
  writeTexts(alloc);
  if (alloc.Job) {
    out.open();
    out.number(alloc.Job.CreateIndex);
    out.number(alloc.Job.Version);
    out.close();
  } else out.number(none);
  out.number(alloc.CreateIndex);
  out.number(alloc.ModifyIndex);
  out.number(alloc.AllocModifyIndex);
  out.number(alloc.CreateTime);
  out.number(alloc.ModifyTime);
  if (alloc.AllocatedResources) out.repeated(alloc.AllocatedResources, writeResources);
  else out.number(none);
  if (alloc.Metrics) writeMetrics(alloc.Metrics);
  else out.number(none);
  writeTail(alloc);
  return out.finish();
}

function writeText(text: string): void {
  if (text) out.text(text);
  else out.number(none);
}

function writeResources(resources: AllocatedResources): void {
  out.encoded(sharedResources.of(resources));
}

function writeValue(value: unknown): void {
  if (value === null || value === undefined) out.number(none);
  else out.value(value);
}

/** Unrolled in the order of `texts`, since this runs for every allocation write. */
function writeTexts(alloc: Allocation): void {
  writeText(alloc.ID);
  writeText(alloc.Namespace);
  writeText(alloc.EvalID);
  writeText(alloc.Name);
  writeText(alloc.NodeID);
  writeText(alloc.NodeName);
  writeText(alloc.JobID);
  writeText(alloc.TaskGroup);
  writeText(alloc.DesiredStatus);
  writeText(alloc.DesiredDescription);
  writeText(alloc.ClientStatus);
  writeText(alloc.ClientDescription);
  writeText(alloc.PreviousAllocation);
  writeText(alloc.NextAllocation);
  writeText(alloc.DeploymentID);
  writeText(alloc.FollowupEvalID);
  writeText(alloc.PreemptedByAllocation);
  writeText(alloc.SigningKeyID);
}

function writeTail(alloc: Allocation): void {
  writeValue(isUnset(alloc.DesiredTransition) ? null : alloc.DesiredTransition);
  writeValue(alloc.TaskStates && stripZeroFields(taskStates, alloc.TaskStates));
  writeValue(alloc.Resources);
  writeValue(alloc.SharedResources);
  writeValue(alloc.TaskResources);
  writeValue(alloc.AllocStates);
  writeValue(alloc.DeploymentStatus);
  writeValue(alloc.RescheduleTracker);
  writeValue(alloc.NetworkStatus);
  writeValue(alloc.PreemptedAllocations);
  writeValue(alloc.SignedIdentities === undefined ? null : [alloc.SignedIdentities]);
}

function isUnset(transition: Allocation['DesiredTransition']): boolean {
  return (
    transition.Migrate === null &&
    transition.Reschedule === null &&
    transition.ForceReschedule === null &&
    transition.NoShutdownDelay === null &&
    transition.Surge === undefined &&
    transition.Restart === undefined
  );
}

const unset: Allocation['DesiredTransition'] = Object.freeze({
  Migrate: null,
  Reschedule: null,
  ForceReschedule: null,
  NoShutdownDelay: null,
});

/**
 * Converts the parsed JSON of a stored allocation, in compact array form or object form, to an allocation whose `Job`
 * is still only a reference.
 */
export function unpackAlloc(parsed: unknown): Allocation {
  if (!Array.isArray(parsed)) {
    const alloc = parsed as Allocation;
    return alloc.AllocStates ? { ...alloc, AllocStates: numbered(alloc.AllocStates) } : alloc;
  }
  const list = parsed as Packed;
  if (list[0] !== allocFormatVersion) {
    throw new AppError(
      'internal',
      `a stored allocation has format ${JSON.stringify(list[0])}, but this version reads up to ${allocFormatVersion}: it was written by a newer version`,
    );
  }
  let at = 1;
  const text: Record<string, string> = {};
  for (const field of texts) text[field] = (list[at++] || '') as string;
  const next = <T>(zero: T): T => {
    const value = list[at++];
    return value === none || value === undefined ? zero : (value as T);
  };
  return rowOf(text as Record<(typeof texts)[number], string>, next);
}

function rowOf(text: Record<(typeof texts)[number], string>, next: <T>(zero: T) => T): Allocation {
  const job = next<readonly [number, number] | null>(null);
  const numbers = {
    CreateIndex: next(0),
    ModifyIndex: next(0),
    AllocModifyIndex: next(0),
    CreateTime: next(0),
    ModifyTime: next(0),
  };
  const resources = next<unknown>(null);
  const metrics = next<Packed | null>(null);
  const transition = next(unset);
  const states = next<unknown>(null);
  const old = {
    Resources: next<Allocation['Resources']>(null),
    SharedResources: next<Allocation['SharedResources']>(null),
    TaskResources: next<Allocation['TaskResources']>(null),
  };
  const AllocStates = numbered(next<Allocation['AllocStates']>(null));
  const DeploymentStatus = next<Allocation['DeploymentStatus']>(null);
  const RescheduleTracker = next<Allocation['RescheduleTracker']>(null);
  const NetworkStatus = next<Allocation['NetworkStatus']>(null);
  const PreemptedAllocations = next<Allocation['PreemptedAllocations']>(null);
  const identities = next<readonly [Readonly<Record<string, string>> | null] | null>(null);
  return {
    ID: text.ID,
    Namespace: text.Namespace,
    EvalID: text.EvalID,
    Name: text.Name,
    NodeID: text.NodeID,
    NodeName: text.NodeName,
    JobID: text.JobID,
    Job: (job && { CreateIndex: job[0], Version: job[1] }) as Allocation['Job'],
    TaskGroup: text.TaskGroup,
    ...old,
    AllocatedResources: restoreZeroFields(AllocatedResources, resources) as Allocation['AllocatedResources'],
    Metrics: metrics && unpackMetrics(metrics),
    DesiredStatus: text.DesiredStatus,
    DesiredDescription: text.DesiredDescription,
    DesiredTransition: transition,
    ClientStatus: text.ClientStatus,
    ClientDescription: text.ClientDescription,
    TaskStates: restoreZeroFields(taskStates, states) as Allocation['TaskStates'],
    AllocStates,
    PreviousAllocation: text.PreviousAllocation,
    NextAllocation: text.NextAllocation,
    DeploymentID: text.DeploymentID,
    DeploymentStatus,
    RescheduleTracker,
    NetworkStatus,
    FollowupEvalID: text.FollowupEvalID,
    PreemptedAllocations,
    PreemptedByAllocation: text.PreemptedByAllocation,
    ...(identities && { SignedIdentities: identities[0] }),
    SigningKeyID: text.SigningKeyID,
    ...numbers,
  };
}

/** Up to 0.2.0 the name of the field was stored. */
function numbered(states: Allocation['AllocStates']): Allocation['AllocStates'] {
  if (!states?.some(({ Field }) => typeof Field !== 'number')) return states;
  return states.map((state) => ({ ...state, Field: allocStateField.clientStatus }));
}

/** Six numbers, what is available, the names of the scores, a list of (node, norm, scores by name) and the rest. */
function writeMetrics(metrics: AllocMetric): void {
  const scores = metrics.ScoreMetaData;
  const names = scores && sharedNames(scores);
  out.open();
  out.number(metrics.NodesEvaluated);
  out.number(metrics.NodesFiltered);
  out.number(metrics.NodesInPool);
  out.number(metrics.NodesExhausted);
  out.number(metrics.AllocationTime);
  out.number(metrics.CoalescedFailures);
  if (metrics.NodesAvailable) out.repeated(metrics.NodesAvailable, writeValue);
  else out.number(none);
  if (scores && names) writeColumns(names, scores);
  else {
    out.number(none);
    out.number(none);
  }
  writeValue(restOf(metrics, names ? null : scores));
  out.close();
}

/** The fields that are seldom there; undefined: none is. */
function restOf(metrics: AllocMetric, scores: AllocMetric['ScoreMetaData']): object | undefined {
  const rest = {
    ClassFiltered: metrics.ClassFiltered ?? undefined,
    ConstraintFiltered: metrics.ConstraintFiltered ?? undefined,
    ClassExhausted: metrics.ClassExhausted ?? undefined,
    DimensionExhausted: metrics.DimensionExhausted ?? undefined,
    QuotaExhausted: metrics.QuotaExhausted ?? undefined,
    ResourcesExhausted: metrics.ResourcesExhausted ?? undefined,
    Scores: metrics.Scores ?? undefined,
    ScoreMetaData: scores ?? undefined,
    Surge: metrics.Surge,
    WaitingFor: metrics.WaitingFor,
  };
  for (const name in rest) if (rest[name as keyof typeof rest] !== undefined) return rest;
  return undefined;
}

/** The names of the scores, if all nodes have the same. */
function sharedNames(scores: readonly NodeScoreMeta[]): readonly string[] | undefined {
  let checked = scores[0]?.Scores ?? {};
  if (!hasNames(checked, lastNames)) lastNames = Object.keys(checked);
  const names = lastNames;
  for (const { Scores } of scores) {
    if (Scores === null || (Scores !== checked && !hasNames(Scores, names))) return undefined;
    checked = Scores;
  }
  return names;
}

function hasNames(scores: object, names: readonly string[]): boolean {
  let count = 0;
  for (const name in scores) if (names[count++] !== name) return false;
  return count === names.length;
}

function writeColumns(names: readonly string[], scores: readonly NodeScoreMeta[]): void {
  out.repeated(names, writeValue);
  out.open();
  for (const score of scores) out.repeated(score, writeScore);
  out.close();
}

function writeScore({ NodeID, NormScore, Scores }: NodeScoreMeta): void {
  out.open();
  out.text(NodeID);
  out.number(NormScore);
  for (const name in Scores) out.number(Scores[name] as number);
  out.close();
}

function unpackMetrics(list: Packed): AllocMetric {
  const [evaluated, filtered, inPool, exhausted, time, failures, available, names, scores, rest] = list;
  const more = (rest === none ? {} : rest) as Partial<AllocMetric>;
  const columns =
    names === none
      ? null
      : (scores as readonly Packed[]).map((score) => unpackScore(score, names as readonly string[]));
  return {
    NodesEvaluated: evaluated as number,
    NodesFiltered: filtered as number,
    NodesInPool: inPool as number,
    NodesAvailable: (available || null) as AllocMetric['NodesAvailable'],
    ClassFiltered: more.ClassFiltered ?? null,
    ConstraintFiltered: more.ConstraintFiltered ?? null,
    NodesExhausted: exhausted as number,
    ClassExhausted: more.ClassExhausted ?? null,
    DimensionExhausted: more.DimensionExhausted ?? null,
    QuotaExhausted: more.QuotaExhausted ?? null,
    ResourcesExhausted: more.ResourcesExhausted ?? null,
    Scores: more.Scores ?? null,
    ScoreMetaData: columns ?? more.ScoreMetaData ?? null,
    AllocationTime: time as number,
    CoalescedFailures: failures as number,
    ...(more.Surge !== undefined && { Surge: more.Surge }),
    ...(more.WaitingFor !== undefined && { WaitingFor: more.WaitingFor }),
  };
}

function unpackScore([node, norm, ...values]: Packed, names: readonly string[]): NodeScoreMeta {
  const Scores: Record<string, number> = {};
  for (const [at, name] of names.entries()) Scores[name] = values[at] as number;
  return { NodeID: node as string, Scores, NormScore: norm as number };
}
