// SPDX-License-Identifier: MPL-2.0
// A request to reconcile a job, and the metrics that explain a placement.

import {
  bool,
  duration,
  float,
  int,
  list,
  map,
  opt,
  ptr,
  type Static,
  str,
  struct,
  time,
  uint,
} from '../schema.ts';
import { Resources } from './job.ts';

/** The scores that one node received during a placement. */
export const NodeScoreMeta = struct('NodeScoreMeta', { NodeID: str, Scores: map(float), NormScore: float });
/** The scores that one node received during a placement. */
export interface NodeScoreMeta extends Static<typeof NodeScoreMeta> {}

/** A job in another job's `depends_on` that is not healthy or complete, with a message that says so. */
export const UnmetDependency = struct('UnmetDependency', { JobID: str, Message: str });
/** A job in another job's `depends_on` that is not healthy or complete, with a message that says so. */
export interface UnmetDependency extends Static<typeof UnmetDependency> {}

/** The scheduler's metrics for one placement: nodes evaluated, filtered and exhausted, and their scores. */
export const AllocMetric = struct('AllocMetric', {
  NodesEvaluated: int,
  NodesFiltered: int,
  NodesInPool: int,
  NodesAvailable: map(int),
  ClassFiltered: map(int),
  ConstraintFiltered: map(int),
  NodesExhausted: int,
  ClassExhausted: map(int),
  DimensionExhausted: map(int),
  QuotaExhausted: list(str),
  ResourcesExhausted: map(Resources),
  Scores: map(float),
  ScoreMetaData: list(NodeScoreMeta),
  AllocationTime: duration,
  CoalescedFailures: int,
  /** Set if the failed placement was a surge replacement, whose old allocation keeps running. */
  Surge: opt(bool),
  /** Set if no node was considered, because the job waits for another. */
  WaitingFor: opt(ptr(UnmetDependency)),
});
/** The scheduler's metrics for one placement: nodes evaluated, filtered and exhausted, and their scores. */
export interface AllocMetric extends Static<typeof AllocMetric> {}

/** The summary of a scheduler evaluation that lists return. */
export const EvaluationStub = struct('EvaluationStub', {
  ID: str,
  Namespace: str,
  Priority: int,
  Type: str,
  TriggeredBy: str,
  JobID: str,
  NodeID: str,
  DeploymentID: str,
  Status: str,
  StatusDescription: str,
  WaitUntil: time,
  NextEval: str,
  PreviousEval: str,
  BlockedEval: str,
  CreateIndex: uint,
  ModifyIndex: uint,
  CreateTime: int,
  ModifyTime: int,
});
export interface EvaluationStub extends Static<typeof EvaluationStub> {}

/**
 * An evaluation: one scheduler run for a job. Status is blocked, pending, complete, failed or canceled. Times are in
 * Unix nanoseconds.
 */
export const Evaluation = struct(
  'Evaluation',
  {
    ID: str,
    Namespace: str,
    Priority: int,
    Type: str,
    TriggeredBy: str,
    JobID: str,
    JobModifyIndex: uint,
    NodeID: str,
    NodeModifyIndex: uint,
    DeploymentID: str,
    Status: str,
    StatusDescription: str,
    Wait: duration,
    WaitUntil: time,
    NextEval: str,
    PreviousEval: str,
    BlockedEval: str,
    RelatedEvals: list(EvaluationStub),
    FailedTGAllocs: map(AllocMetric),
    ClassEligibility: map(bool),
    QuotaLimitReached: str,
    EscapedComputedClass: bool,
    AnnotatePlan: bool,
    QueuedAllocations: map(int),
    LeaderACL: str,
    SnapshotIndex: uint,
    CreateIndex: uint,
    ModifyIndex: uint,
    CreateTime: int,
    ModifyTime: int,
  },
  { omitEmpty: true },
);
export interface Evaluation extends Static<typeof Evaluation> {}

/** The number of a task group's allocations that a plan places, stops, migrates, updates or ignores. */
export const DesiredUpdates = struct('DesiredUpdates', {
  Ignore: uint,
  Place: uint,
  Migrate: uint,
  Stop: uint,
  InPlaceUpdate: uint,
  DestructiveUpdate: uint,
  Canary: uint,
  Preemptions: uint,
  /** How many of the updates and migrations start the replacement before the old allocation stops. */
  Surge: opt(uint),
});
/** The number of a task group's allocations that a plan places, stops, migrates, updates or ignores. */
export interface DesiredUpdates extends Static<typeof DesiredUpdates> {}
