// SPDX-License-Identifier: MPL-2.0
// Diffs between job versions, and the response to a plan request.

import { lazy, list, map, opt, ptr, type Schema, type Static, str, struct, time, uint } from '../schema.ts';
import { AllocListStub } from './allocation.ts';
import { AllocMetric, DesiredUpdates, Evaluation } from './evaluation.ts';

/** The change to one field in a job diff. Type is None, Added, Deleted or Edited. */
export const FieldDiff = struct('FieldDiff', {
  Type: str,
  Name: str,
  Old: str,
  New: str,
  Annotations: list(str),
});
export interface FieldDiff extends Static<typeof FieldDiff> {}

/** The changes to one nested block in a job diff. */
export interface ObjectDiff {
  readonly Type: string;
  readonly Name: string;
  readonly Fields: readonly FieldDiff[] | null;
  readonly Objects: readonly ObjectDiff[] | null;
}
/** The changes to one nested object between two job versions. */
export const ObjectDiff: Schema<ObjectDiff> & { readonly kind: 'struct'; readonly name: string } = struct(
  'ObjectDiff',
  {
    Type: str,
    Name: str,
    Fields: list(FieldDiff),
    Objects: lazy<readonly ObjectDiff[] | null>('list', (): Schema => ObjectDiff),
  },
);

/** The changes to a task between two job versions. */
export const TaskDiff = struct('TaskDiff', {
  Type: str,
  Name: str,
  Fields: list(FieldDiff),
  Objects: list(ObjectDiff),
  Annotations: list(str),
});
export interface TaskDiff extends Static<typeof TaskDiff> {}

/** The changes to a task group between two job versions. */
export const TaskGroupDiff = struct('TaskGroupDiff', {
  Type: str,
  Name: str,
  Fields: list(FieldDiff),
  Objects: list(ObjectDiff),
  Tasks: list(TaskDiff),
  Updates: map(uint),
});
export interface TaskGroupDiff extends Static<typeof TaskGroupDiff> {}

/** The differences between two versions of a job, by field, block and task group. */
export const JobDiff = struct('JobDiff', {
  Type: str,
  ID: str,
  Fields: list(FieldDiff),
  Objects: list(ObjectDiff),
  TaskGroups: list(TaskGroupDiff),
});
export interface JobDiff extends Static<typeof JobDiff> {}

/** The changes per task group and the preemptions that a job plan predicts. */
export const PlanAnnotations = struct('PlanAnnotations', {
  DesiredTGUpdates: map(DesiredUpdates),
  PreemptedAllocs: list(AllocListStub),
});
/** The changes per task group and the preemptions that a job plan predicts. */
export interface PlanAnnotations extends Static<typeof PlanAnnotations> {}

/** The result of a scheduler dry run: the job's diff, planned changes and placement failures. */
export const JobPlanResult = struct('JobPlanResult', {
  Annotations: ptr(PlanAnnotations),
  FailedTGAllocs: map(AllocMetric),
  JobModifyIndex: uint,
  CreatedEvals: list(Evaluation),
  Diff: ptr(JobDiff),
  /** For a Compose project: what changes in each service. Not in Nomad. */
  ServiceChanges: opt(map(str)),
  NextPeriodicLaunch: time,
  Warnings: str,
});
export interface JobPlanResult extends Static<typeof JobPlanResult> {}
