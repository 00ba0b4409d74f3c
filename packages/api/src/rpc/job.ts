// SPDX-License-Identifier: MPL-2.0
// Job.*: the desired state that users submit.

import { AllocListStub } from '../objects/allocation.ts';
import { Deployment } from '../objects/deployment.ts';
import { JobDiff, JobPlanResult } from '../objects/diff.ts';
import { Evaluation } from '../objects/evaluation.ts';
import {
  Job,
  JobAction,
  JobListStub,
  JobOrigin,
  JobSubmission,
  JobSummary,
  JobVersionTag,
} from '../objects/job.ts';
import { lists, reads, returnsSecret, writes, writesFromServers } from '../permissions/access.ts';
import { allOf, anyOf } from '../permissions/requirement.ts';
import { bool, bytes, int, list, map, opt, ptr, type Static, str, struct, uint } from '../schema.ts';
import { DeploymentListResponse } from './deployment.ts';
import {
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  sortedMeta,
  sortedRequest,
  writeMeta,
  writeRequest,
} from './method.ts';

/** The reply to a job registration. EvalID is "" for a periodic or parameterized job. */
export const JobRegisterResponse = struct('JobRegisterResponse', {
  EvalID: str,
  EvalCreateIndex: uint,
  JobModifyIndex: uint,
  Warnings: str,
  ...queryMeta,
});
export interface JobRegisterResponse extends Static<typeof JobRegisterResponse> {}

/** A read request about one job. All includes objects of an earlier job with the same ID. */
export const JobSpecificRequest = struct('JobSpecificRequest', { JobID: str, All: bool, ...queryOptions });
/** A read request about one job. */
export interface JobSpecificRequest extends Static<typeof JobSpecificRequest> {}

/**
 * Registers a job or a new version of it. With EnforceIndex, the stored job must have JobModifyIndex, where 0 means
 * that it must not exist.
 */
export const Job_Register = method('Job.Register', writes(anyOf('submit-job', 'register-job')), {
  request: struct('JobRegisterRequest', {
    Submission: ptr(JobSubmission),
    Job: ptr(Job),
    EnforceIndex: bool,
    JobModifyIndex: uint,
    PreserveCounts: bool,
    PreserveResources: opt(bool),
    /** Serai's own: an unchanged job that has failed gets a new version, and its failed allocations are replaced. */
    RetryFailed: opt(bool),
    /** Serai's own: the groups with `pin_images` whose tags are pulled and pinned again. */
    PullGroups: opt(list(str)),
    PolicyOverride: bool,
    EvalPriority: int,
    /** Accepted only from the server's own process. */
    Origin: opt(ptr(JobOrigin)),
    ...writeRequest,
  }),
  reply: JobRegisterResponse,
});
/** RPC that lists the predefined commands (`action` blocks) of a job's tasks. */
export const Job_GetActions = method('Job.GetActions', reads('read-job'), {
  request: struct('JobActionListRequest', { JobID: str, ...queryOptions }),
  reply: struct('JobActionListResponse', { Actions: list(JobAction), ...queryMeta }),
});
/** RPC that returns a job's allocation counts per task group. */
export const Job_Summary = method('Job.Summary', reads('read-job'), {
  request: JobSpecificRequest,
  reply: struct('JobSummaryResponse', { JobSummary: ptr(JobSummary), ...queryMeta }),
});
/** RPC that checks a job specification for errors and warnings without registering it. */
export const Job_Validate = method('Job.Validate', reads('read-job'), {
  request: struct('JobValidateRequest', { Job: ptr(Job), ...writeRequest }),
  reply: struct('JobValidateResponse', {
    DriverConfigValidated: bool,
    ValidationErrors: list(str),
    Error: str,
    Warnings: str,
    /** Serai extension: the policies that refuse the job. */
    DeniedBy: opt(str),
  }),
});
/** RPC that rolls a job back to an earlier version. */
export const Job_Revert = method('Job.Revert', writes(anyOf('submit-job', 'revert-job')), {
  request: struct('JobRevertRequest', {
    JobID: str,
    JobVersion: uint,
    EnforcePriorVersion: ptr(uint),
    Counts: opt(map(uint)),
    PolicyOverride: opt(bool),
    ConsulToken: str,
    VaultToken: str,
    ...writeRequest,
  }),
  reply: JobRegisterResponse,
});
/** RPC that marks a job version stable or unstable. */
export const Job_Stable = method('Job.Stable', writes(anyOf('submit-job', 'stable-job')), {
  request: struct('JobStabilityRequest', { JobID: str, JobVersion: uint, Stable: bool, ...writeRequest }),
  reply: GenericResponse,
});
/** RPC that forces a new scheduler evaluation of a job. */
export const Job_Evaluate = method('Job.Evaluate', writes(anyOf('submit-job', 'evaluate-job')), {
  request: struct('JobEvaluateRequest', {
    JobID: str,
    EvalOptions: struct('EvalOptions', { ForceReschedule: bool }),
    ...writeRequest,
  }),
  reply: JobRegisterResponse,
});
/** The options of a rolling restart of a job. Without any, all running allocations restart, one per group at a time. */
export const jobRestartOptions = {
  /** Empty for all running allocations. */
  AllocIDs: list(str),
  /** `in-place`, `replace`, or empty to replace only in groups with `update.surge`. */
  Mode: str,
  Tasks: list(str),
  AllTasks: bool,
  NoShutdownDelay: bool,
  BatchSize: int,
  /** Cancels the queued restarts instead. */
  Cancel: bool,
} as const;
/** RPC that queues a rolling restart of a job's allocations, each of which must be healthy before the next restarts. */
export const Job_Restart = method('Job.Restart', writes('alloc-lifecycle'), {
  request: struct('JobRestartRequest', { JobID: str, ...jobRestartOptions, ...writeRequest }),
  reply: struct('JobRestartResponse', { RestartID: str, AllocIDs: list(str), ...writeMeta }),
});
/** What a one-off run changes about a task. */
export const oneOffOptions = {
  /** Optional if the job has one group, or if only one group has the task. */
  Group: str,
  /** Optional if the group has one task without a `lifecycle` block. */
  Task: str,
  /** Replaces the task's command and arguments, unless it is empty. */
  Command: list(str),
  /** Replaces the entrypoint of a container, unless it is empty. */
  Entrypoint: list(str),
  Env: map(str),
  User: str,
  PolicyOverride: bool,
  VaultToken: str,
} as const;
/** RPC that runs a task of a job once, in a batch job that is its child. Its command can read the job's settings. */
export const Job_RunTask = method('Job.RunTask', writes(allOf('submit-job', 'read-job')), {
  request: struct('JobRunTaskRequest', { JobID: str, ...oneOffOptions, ...writeRequest }),
  reply: struct('JobRunTaskResponse', { JobID: str, Task: str, EvalID: str, Warnings: str, ...writeMeta }),
});
/** RPC that stops a job and optionally purges it. */
export const Job_Deregister = method(
  'Job.Deregister',
  writes(anyOf('submit-job', 'deregister-job', 'purge-job')),
  {
    request: struct('JobDeregisterRequest', {
      JobID: str,
      Purge: bool,
      Global: bool,
      EvalPriority: int,
      NoShutdownDelay: bool,
      ...writeRequest,
    }),
    reply: struct('JobDeregisterResponse', {
      EvalID: str,
      EvalCreateIndex: uint,
      JobModifyIndex: uint,
      VolumeEvalID: str,
      VolumeEvalIndex: uint,
      ...queryMeta,
    }),
  },
);
/**
 * Deregisters several jobs at once. Only a region's own servers call it, so the jobs are a list rather than Nomad's map
 * with struct keys.
 */
export const Job_BatchDeregister = method('Job.BatchDeregister', writesFromServers, {
  request: struct('JobBatchDeregisterRequest', {
    Jobs: list(struct('JobDeregisterOptions', { Namespace: str, ID: str, Purge: bool })),
    Evals: list(Evaluation),
    ...writeRequest,
  }),
  reply: struct('JobBatchDeregisterResponse', { JobEvals: list(str), ...writeMeta }),
});
/** RPC that returns one job by ID. */
export const Job_GetJob = method('Job.GetJob', reads('read-job'), {
  request: JobSpecificRequest,
  reply: struct('SingleJobResponse', { Job: ptr(Job), ...queryMeta }),
});
/**
 * Lists a job's versions. With Diffs, each is compared with the previous one, or with the version given by number or
 * tag.
 */
export const Job_GetJobVersions = method('Job.GetJobVersions', reads('read-job'), {
  request: struct('JobVersionsRequest', {
    JobID: str,
    Diffs: bool,
    DiffVersion: ptr(uint),
    DiffTagName: str,
    ...queryOptions,
  }),
  reply: struct('JobVersionsResponse', { Versions: list(Job), Diffs: list(JobDiff), ...queryMeta }),
});
/** RPC that returns the source text from which a job version was submitted. */
export const Job_GetJobSubmission = method('Job.GetJobSubmission', returnsSecret(reads('read-job')), {
  request: struct('JobSubmissionRequest', { JobID: str, Version: uint, ...queryOptions }),
  reply: struct('JobSubmissionResponse', { Submission: ptr(JobSubmission), ...queryMeta }),
});
/** Selects the optional fields of the entries in a job list. */
export const JobStubFields = struct('JobStubFields', { Meta: bool });
/** The RPC reply that lists jobs in summary form. */
export const JobListResponse = struct('JobListResponse', {
  Jobs: list(JobListStub),
  ...sortedMeta,
  ...queryMeta,
});
export interface JobListResponse extends Static<typeof JobListResponse> {}
/** RPC that lists jobs in summary form. */
export const Job_List = method('Job.List', lists('list-jobs'), {
  request: struct('JobListRequest', { Fields: ptr(JobStubFields), ...sortedRequest, ...queryOptions }),
  reply: JobListResponse,
});
/** RPC that lists a job's allocations. */
export const Job_Allocations = method('Job.Allocations', reads('read-job', 'list'), {
  request: struct('JobAllocationsRequest', { JobID: str, All: bool, Resources: opt(bool), ...queryOptions }),
  reply: struct('JobAllocationsResponse', { Allocations: list(AllocListStub), ...queryMeta }),
});
/** RPC that lists a job's scheduler evaluations. */
export const Job_Evaluations = method('Job.Evaluations', reads('read-job', 'list'), {
  request: JobSpecificRequest,
  reply: struct('JobEvaluationsResponse', { Evaluations: list(Evaluation), ...queryMeta }),
});
/** RPC that lists a job's deployments. */
export const Job_Deployments = method('Job.Deployments', reads('read-job', 'list'), {
  request: JobSpecificRequest,
  reply: DeploymentListResponse,
});
/** RPC that returns a job's most recent deployment. */
export const Job_LatestDeployment = method('Job.LatestDeployment', reads('read-job'), {
  request: JobSpecificRequest,
  reply: struct('SingleDeploymentResponse', { Deployment: ptr(Deployment), ...queryMeta }),
});
/** RPC that runs the scheduler on a job as a dry run. */
export const Job_Plan = method(
  'Job.Plan',
  { ...writes(anyOf('submit-job', 'plan-job')), audit: 'read' },
  {
    request: struct('JobPlanRequest', { Job: ptr(Job), Diff: bool, PolicyOverride: bool, ...writeRequest }),
    reply: struct('JobPlanResponse', { ...JobPlanResult.fields, ...writeMeta }),
  },
);
/**
 * The reply to a job dispatch. EvalID is "" if the idempotency token was used before, or if the job is also periodic.
 */
export const JobDispatchResponse = struct('JobDispatchResponse', {
  DispatchedJobID: str,
  EvalID: str,
  EvalCreateIndex: uint,
  JobCreateIndex: uint,
  ...writeMeta,
});
export interface JobDispatchResponse extends Static<typeof JobDispatchResponse> {}

/** RPC that launches an instance of a parameterized job. */
export const Job_Dispatch = method('Job.Dispatch', writes('dispatch-job'), {
  request: struct('JobDispatchRequest', {
    JobID: str,
    Payload: bytes,
    Meta: map(str),
    IdPrefixTemplate: str,
    Priority: int,
    PolicyOverride: opt(bool),
    ...writeRequest,
  }),
  reply: JobDispatchResponse,
});

/** Tags a job version. A null Tag removes the named tag instead. */
export const Job_TagVersion = method('Job.TagVersion', writes(anyOf('submit-job', 'tag-job-version')), {
  request: struct('JobApplyTagRequest', {
    JobID: str,
    Name: str,
    Tag: ptr(JobVersionTag),
    Version: uint,
    ...writeRequest,
  }),
  reply: struct('JobTagResponse', { Name: str, Description: str, TaggedTime: int, ...writeMeta }),
});

const JobStatusesAlloc = struct('JobStatusesAlloc', {
  ID: str,
  Group: str,
  ClientStatus: str,
  NodeID: str,
  DeploymentStatus: struct('JobStatusesDeployment', { Canary: bool, Healthy: ptr(bool) }),
  JobVersion: uint,
  FollowupEvalID: str,
  HasPausedTask: bool,
});
const JobStatusesLatestDeployment = struct('JobStatusesLatestDeployment', {
  ID: str,
  IsActive: bool,
  JobVersion: uint,
  Status: str,
  StatusDescription: str,
  AllAutoPromote: bool,
  RequiresPromotion: bool,
});
/** A job's entry in the job statuses listing. ChildStatuses is null unless the job is periodic or parameterized. */
export const JobStatusesJob = struct('JobStatusesJob', {
  ID: str,
  Namespace: str,
  Name: str,
  Type: str,
  NodePool: str,
  Datacenters: list(str),
  Priority: int,
  Version: uint,
  Stop: bool,
  SubmitTime: int,
  ModifyIndex: uint,
  ParentID: str,
  Status: str,
  IsPack: bool,
  GroupCountSum: int,
  ChildStatuses: list(str),
  Allocs: list(JobStatusesAlloc),
  LatestDeployment: ptr(JobStatusesLatestDeployment),
});
/** A job's entry in the job statuses listing. */
export interface JobStatusesJob extends Static<typeof JobStatusesJob> {}
/** A job's ID together with its namespace. */
export const JobNamespacedID = struct('NamespacedID', { ID: str, Namespace: str });
/**
 * Lists job statuses, most recently changed first. Jobs selects specific jobs. Otherwise all are listed, without
 * children unless IncludeChildren is set.
 */
export const Job_Statuses = method('Job.Statuses', lists(allOf('list-jobs', 'read-job')), {
  request: struct('JobStatusesRequest', {
    Jobs: list(JobNamespacedID),
    IncludeChildren: bool,
    ...sortedRequest,
    ...queryOptions,
  }),
  reply: struct('JobStatusesResponse', { Jobs: list(JobStatusesJob), ...sortedMeta, ...queryMeta }),
});
