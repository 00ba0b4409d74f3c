// SPDX-License-Identifier: MPL-2.0
// The compact stored form of an allocation: an array of its fields by position, with 0 for zero values. The older form,
// a plain object, is still read.

import {
  AllocatedResources,
  type Allocation,
  type AllocMetric,
  type NodeScoreMeta,
  TaskState,
} from '@serai/api';
import { AppError } from '#base';
import { JsonByteWriter } from './json-bytes.ts';
import { withNumberedFields } from './legacy.ts';
import { ObjectMemo } from './object-memo.ts';
import { restoreZeroFields, stripZeroFields } from './packing.ts';

/**
 * Format version of a stored allocation, and the first element of its array. A higher number comes from a newer
 * release.
 */
export const allocFormatVersion = 2;

/** The positions of a stored allocation's fields. Only append to this list, since stored rows depend on it. */
export const allocPosition = {
  ID: 1,
  Namespace: 2,
  EvalID: 3,
  Name: 4,
  NodeID: 5,
  NodeName: 6,
  JobID: 7,
  TaskGroup: 8,
  DesiredStatus: 9,
  DesiredDescription: 10,
  ClientStatus: 11,
  ClientDescription: 12,
  PreviousAllocation: 13,
  NextAllocation: 14,
  DeploymentID: 15,
  FollowupEvalID: 16,
  PreemptedByAllocation: 17,
  SigningKeyID: 18,
  Job: 19,
  CreateIndex: 20,
  ModifyIndex: 21,
  AllocModifyIndex: 22,
  CreateTime: 23,
  ModifyTime: 24,
  AllocatedResources: 25,
  Metrics: 26,
  DesiredTransition: 27,
  TaskStates: 28,
  Resources: 29,
  SharedResources: 30,
  TaskResources: 31,
  AllocStates: 32,
  DeploymentStatus: 33,
  RescheduleTracker: 34,
  NetworkStatus: 35,
  PreemptedAllocations: 36,
  SignedIdentities: 37,
  FirstAllocation: 38,
} as const satisfies Record<keyof Allocation, number>;

type Packed = readonly unknown[];

const taskStates = { kind: 'map', of: () => TaskState } as const;
const none = 0;

const out = new JsonByteWriter();
const sharedResources = new ObjectMemo((resources: AllocatedResources) =>
  JSON.stringify(stripZeroFields(AllocatedResources, resources)),
);
const parsedResources = new ObjectMemo(
  (json: string) => restoreZeroFields(AllocatedResources, JSON.parse(json)) as AllocatedResources,
);
/** The previous row's score names, reused while they stay the same. */
let lastNames: readonly string[] = [];
/** Decoded rows share one copy of each string that many of them have, as the rows of a plan do. */
const sharedTexts = new ObjectMemo((text: string) => text);
/** The scores that were decoded last, reused while they stay the same. Similar nodes have equal scores. */
let lastScores: Readonly<Record<string, number>> = {};

const compactStart = Buffer.from(`[${allocFormatVersion},`);

/** Whether a stored allocation has the form that `encodeAlloc` writes. */
export function isCompactAlloc(stored: Uint8Array): boolean {
  for (let at = 0; at < compactStart.length; at++) if (stored[at] !== compactStart[at]) return false;
  return true;
}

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

/** Unrolled in the order of `allocPosition`, since this runs for every allocation write. */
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
  if (alloc.FirstAllocation !== undefined) out.text(alloc.FirstAllocation);
}

function isUnset(transition: Allocation['DesiredTransition']): boolean {
  return (
    transition.Migrate === null &&
    transition.Reschedule === null &&
    transition.ForceReschedule === null &&
    transition.NoShutdownDelay === null &&
    transition.Surge === undefined &&
    transition.Restart === undefined &&
    transition.AwaitsDump === undefined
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
    return alloc.AllocStates ? { ...alloc, AllocStates: withNumberedFields(alloc.AllocStates) } : alloc;
  }
  const list = parsed as Packed;
  if (list[0] !== allocFormatVersion) {
    throw new AppError(
      'internal',
      `a stored allocation has format ${JSON.stringify(list[0])}, but this version reads up to ${allocFormatVersion}: it was written by a newer version`,
    );
  }
  const row = withIdentities(rowOf(list), list);
  const FirstAllocation = list[allocPosition.FirstAllocation] as string | undefined;
  return FirstAllocation === undefined ? row : { ...row, FirstAllocation };
}

/** Adds `SignedIdentities` from a packed allocation. It is wrapped in a list there, so that null differs from absent (0). */
function withIdentities(row: Allocation, list: Packed): Allocation {
  const identities = list[allocPosition.SignedIdentities] as [Record<string, string> | null] | 0 | undefined;
  if (!identities) return row;
  // Responses show the fields in this order.
  const { SigningKeyID, CreateIndex, ModifyIndex, AllocModifyIndex, CreateTime, ModifyTime, ...first } = row;
  const last = { SigningKeyID, CreateIndex, ModifyIndex, AllocModifyIndex, CreateTime, ModifyTime };
  return { ...first, SignedIdentities: identities[0], ...last };
}

/** Decodes the stored JSON of an allocation's resources. Equal resources share one object, as in a plan. */
export function decodeAllocResources(json: string): AllocatedResources | null {
  return json === '0' ? null : parsedResources.of(json);
}

/** Builds the object with the same layout as `allocRow`. */
function rowOf(list: Packed): Allocation {
  const at = allocPosition;
  const text = (position: number): string => (list[position] || '') as string;
  const shared = (position: number): string => sharedTexts.of(text(position));
  const number = (position: number): number => (list[position] || 0) as number;
  const object = <T>(position: number): T | null => (list[position] || null) as T | null;
  const job = object<readonly [number, number]>(at.Job);
  const metrics = object<Packed>(at.Metrics);
  return {
    ID: text(at.ID),
    Namespace: text(at.Namespace),
    EvalID: shared(at.EvalID),
    Name: text(at.Name),
    NodeID: shared(at.NodeID),
    NodeName: shared(at.NodeName),
    JobID: shared(at.JobID),
    Job: (job && { CreateIndex: job[0], Version: job[1] }) as Allocation['Job'],
    TaskGroup: text(at.TaskGroup),
    Resources: object(at.Resources),
    SharedResources: object(at.SharedResources),
    TaskResources: object(at.TaskResources),
    AllocatedResources: decodeAllocResources(JSON.stringify(list[at.AllocatedResources] ?? none)),
    Metrics: metrics && unpackMetrics(metrics),
    DesiredStatus: text(at.DesiredStatus),
    DesiredDescription: text(at.DesiredDescription),
    DesiredTransition: object<Allocation['DesiredTransition']>(at.DesiredTransition) ?? unset,
    ClientStatus: text(at.ClientStatus),
    ClientDescription: text(at.ClientDescription),
    TaskStates: restoreZeroFields(taskStates, object(at.TaskStates)) as Allocation['TaskStates'],
    AllocStates: withNumberedFields(object(at.AllocStates)),
    PreviousAllocation: text(at.PreviousAllocation),
    NextAllocation: text(at.NextAllocation),
    DeploymentID: shared(at.DeploymentID),
    DeploymentStatus: object(at.DeploymentStatus),
    RescheduleTracker: object(at.RescheduleTracker),
    NetworkStatus: object(at.NetworkStatus),
    FollowupEvalID: text(at.FollowupEvalID),
    PreemptedAllocations: object(at.PreemptedAllocations),
    PreemptedByAllocation: text(at.PreemptedByAllocation),
    SigningKeyID: text(at.SigningKeyID),
    CreateIndex: number(at.CreateIndex),
    ModifyIndex: number(at.ModifyIndex),
    AllocModifyIndex: number(at.AllocModifyIndex),
    CreateTime: number(at.CreateTime),
    ModifyTime: number(at.ModifyTime),
  };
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

function unpackScore(score: Packed, names: readonly string[]): NodeScoreMeta {
  if (!hasNames(lastScores, names) || names.some((name, at) => lastScores[name] !== score[2 + at])) {
    const scores: Record<string, number> = {};
    for (let at = 0; at < names.length; at++) scores[names[at] as string] = score[2 + at] as number;
    lastScores = scores;
  }
  return { NodeID: sharedTexts.of(score[0] as string), Scores: lastScores, NormScore: score[1] as number };
}
