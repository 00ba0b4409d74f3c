// SPDX-License-Identifier: MPL-2.0
// Routes of jobs. A job id may hold '/', so `/v1/job/a/b/plan` plans the job `a/b`.

import { AllocListStub } from '../objects/allocation.ts';
import { Deployment } from '../objects/deployment.ts';
import { Evaluation } from '../objects/evaluation.ts';
import { Job, JobAction, JobListStub, JobSpec, JobSubmission, JobSummary } from '../objects/job.ts';
import { ReleaseOptions } from '../objects/project.ts';
import { Allocations_Exec } from '../rpc/client-allocations.ts';
import {
  Job_Allocations,
  Job_Deployments,
  Job_Deregister,
  Job_Dispatch,
  Job_Evaluate,
  Job_Evaluations,
  Job_GetActions,
  Job_GetJob,
  Job_GetJobSubmission,
  Job_GetJobVersions,
  Job_LatestDeployment,
  Job_List,
  Job_Plan,
  Job_Register,
  Job_Restart,
  Job_Revert,
  Job_RunTask,
  Job_Stable,
  Job_Statuses,
  Job_Summary,
  Job_TagVersion,
  Job_Validate,
  JobDispatchResponse,
  JobNamespacedID,
  JobRegisterResponse,
  JobStatusesJob,
  jobRestartOptions,
  oneOffOptions,
} from '../rpc/job.ts';
import { GenericResponse } from '../rpc/method.ts';
import { Periodic_Force, PeriodicForceResponse } from '../rpc/periodic.ts';
import {
  bool,
  bytes,
  type Input,
  int,
  list,
  map,
  opt,
  ptr,
  type Schema,
  str,
  struct,
  uint,
} from '../schema.ts';
import { execSecurity } from './client.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found, listed } from './forward.ts';
import { flag, signedWhole, text, whole } from './query.ts';
import {
  body,
  dispatchBodyBytes,
  jobBodyBytes,
  json,
  optionalBody,
  read,
  remove,
  smallBodyBytes,
  sparseBody,
  streamBody,
  webSocketResponse,
  write,
} from './route.ts';

/** Request body that registers or updates a job. The namespace and region may be given here or in the query string. */
export const JobRegisterBody = struct('', {
  Job: ptr(JobSpec),
  Submission: ptr(JobSubmission),
  EnforceIndex: bool,
  JobModifyIndex: uint,
  PolicyOverride: bool,
  PreserveCounts: bool,
  PreserveResources: bool,
  /** Serai's own: an unchanged job that has failed gets a new version, and its failed allocations are replaced. */
  RetryFailed: bool,
  /** Serai's own: the groups with `pin_images` whose tags are pulled and pinned again. */
  PullGroups: opt(list(str)),
  EvalPriority: int,
  Region: str,
  Namespace: str,
});
/** Request body that runs the scheduler on a job as a dry run, optionally with a diff. */
export const JobPlanBody = struct('', {
  Job: ptr(JobSpec),
  Diff: bool,
  PolicyOverride: bool,
  Region: str,
  Namespace: str,
});
/** Request body with a job to validate without registering it. */
export const JobValidateBody = struct('', { Job: ptr(JobSpec), Region: str, Namespace: str });
/** Request body with an HCL job file and its variable values, to be parsed into a JSON job. */
export const JobParseBody = struct('', {
  JobHCL: str,
  Variables: str,
  /** Serai extension: values as the `-var` flag takes them. They override `Variables`. */
  VariableFlags: opt(map(str)),
  Canonicalize: bool,
  hclv1: bool,
});
/** Contains only the fields in the source, unless `Canonicalize` is set. */
const ParsedJob: Schema<Input<JobSpec>> = { kind: 'any' };
/** A Docker Compose file to convert, with the contents of its `.env` and the host name of the node for its volumes. */
export const ComposeBody = struct('', {
  Compose: str,
  Name: str,
  Env: str,
  Hostname: str,
  /** Uses the memory limits of `compose up`, and returns `Options`. */
  ForRelease: opt(bool),
});
/** The job file converted from a Compose file. It reads `Secrets` from a variable at `SecretsPath`, yet to be created. */
export const ConvertedCompose = struct('', {
  JobHCL: str,
  Notes: list(str),
  SecretsPath: str,
  Secrets: map(str),
  Options: opt(ReleaseOptions),
});
/** Request body that forces a new evaluation of a job. */
export const JobEvaluateBody = struct('', {
  JobID: str,
  EvalOptions: struct('EvalOptions', { ForceReschedule: bool }),
});
/** Request body that rolls a job back to an earlier version. */
export const JobRevertBody = struct('', {
  JobID: str,
  JobVersion: uint,
  EnforcePriorVersion: ptr(uint),
  /** Serai extension: counts by group that replace those of the version. Only a group's current count is accepted. */
  Counts: opt(map(uint)),
  /** Serai extension: overrides soft-mandatory Sentinel policies. */
  PolicyOverride: opt(bool),
  ConsulToken: str,
  VaultToken: str,
});
/** Request body that marks a job version stable or unstable. */
export const JobStableBody = struct('', { JobID: str, JobVersion: uint, Stable: bool });

/** Body of a job dispatch request. Payload is in base64. */
export const JobDispatchBody = struct('', {
  JobID: str,
  Payload: bytes,
  Meta: map(str),
  IdPrefixTemplate: str,
  Priority: int,
  /** Serai extension: overrides soft-mandatory Sentinel policies. */
  PolicyOverride: opt(bool),
});

/** Request body that tags a job version. */
export const JobTagBody = struct('', { Version: uint, Description: str, Latest: bool });
/** Request body that selects the jobs whose statuses are returned. */
export const JobStatusesBody = struct('', { Jobs: list(JobNamespacedID), IncludeChildren: bool });

const submitsJob = { bodyLimitBytes: jobBodyBytes, rate: 'expensive' } as const;
const parsesJob = { ...submitsJob, callers: 'user', here: 'parse-job', audit: 'read' } as const;

/** HTTP route declarations for submitting, inspecting and managing jobs. */
export const jobRoutes = routeGroup('jobs', {
  list: forward({
    by: Job_List,
    path: '/v1/jobs',
    query: { meta: flag, sort: text },
    response: json(list(JobListStub)),
    blocking: true,
    paginated: true,
    args: ({ query }) => ({ Fields: query.meta ? { Meta: true } : null, Sort: query.sort ?? '' }),
    result: (reply) => listed(reply.Jobs),
  }),
  register: route({
    by: Job_Register,
    path: '/v1/jobs',
    request: sparseBody(JobRegisterBody),
    response: json(JobRegisterResponse),
    security: submitsJob,
  }),
  parse: route({
    methods: write,
    path: '/v1/jobs/parse',
    request: body(JobParseBody),
    response: json(ParsedJob),
    security: parsesJob,
  }),
  /** Serai extension: converts a Docker Compose file to a job file. It changes nothing. */
  convertCompose: route({
    methods: write,
    path: '/v1/jobs/compose',
    request: body(ComposeBody),
    response: json(ConvertedCompose),
    security: parsesJob,
  }),
  validate: route({
    by: Job_Validate,
    path: '/v1/validate/job',
    request: sparseBody(JobValidateBody),
    response: json(Job_Validate.reply),
    security: submitsJob,
  }),
  get: forward({
    by: Job_GetJob,
    path: '/v1/job/:id',
    response: json(Job),
    blocking: true,
    args: ({ params }) => ({ JobID: params.id, All: false }),
    result: (reply) => found(reply.Job, 'job not found'),
  }),
  update: route({
    by: Job_Register,
    path: '/v1/job/:id',
    request: sparseBody(JobRegisterBody),
    response: json(JobRegisterResponse),
    security: submitsJob,
  }),
  deregister: route({
    by: Job_Deregister,
    methods: remove,
    path: '/v1/job/:id',
    query: { purge: flag, global: flag, eval_priority: signedWhole, no_shutdown_delay: flag },
    response: json(Job_Deregister.reply),
    security: { bodyLimitBytes: smallBodyBytes },
  }),
  submission: route({
    by: Job_GetJobSubmission,
    path: '/v1/job/:id/submission',
    query: { version: whole },
    response: json(JobSubmission),
    blocking: true,
  }),
  versions: route({
    by: Job_GetJobVersions,
    path: '/v1/job/:id/versions',
    query: { diffs: flag, diff_version: whole, diff_tag: text },
    response: json(Job_GetJobVersions.reply),
    blocking: true,
  }),
  actions: forward({
    by: Job_GetActions,
    path: '/v1/job/:id/actions',
    response: json(list(JobAction)),
    blocking: true,
    args: ({ params }) => ({ JobID: params.id }),
    result: (reply) => reply.Actions ?? [],
  }),
  /** Runs an action; without `allocID` in any running allocation, without `task` in the one task that has it. */
  action: route({
    by: Allocations_Exec,
    methods: read,
    path: '/v1/job/:id/action',
    query: { action: text, allocID: text, group: text, task: text, tty: flag, ws_handshake: flag },
    response: webSocketResponse,
    security: execSecurity,
  }),
  allocations: forward({
    by: Job_Allocations,
    path: '/v1/job/:id/allocations',
    query: { all: flag, resources: flag },
    response: json(list(AllocListStub)),
    blocking: true,
    args: ({ params, query }) => ({
      JobID: params.id,
      All: query.all,
      ...(query.resources && { Resources: true }),
    }),
    result: (reply) => listed(reply.Allocations),
  }),
  evaluations: forward({
    by: Job_Evaluations,
    path: '/v1/job/:id/evaluations',
    response: json(list(Evaluation)),
    blocking: true,
    args: ({ params }) => ({ JobID: params.id, All: false }),
    result: (reply) => listed(reply.Evaluations),
  }),
  deployments: forward({
    by: Job_Deployments,
    path: '/v1/job/:id/deployments',
    query: { all: flag },
    response: json(list(Deployment)),
    blocking: true,
    args: ({ params, query }) => ({ JobID: params.id, All: query.all }),
    result: (reply) => listed(reply.Deployments),
  }),
  deployment: forward({
    by: Job_LatestDeployment,
    path: '/v1/job/:id/deployment',
    response: json(ptr(Deployment)),
    blocking: true,
    args: ({ params }) => ({ JobID: params.id, All: false }),
    result: (reply) => reply.Deployment,
  }),
  summary: forward({
    by: Job_Summary,
    path: '/v1/job/:id/summary',
    response: json(JobSummary),
    blocking: true,
    args: ({ params }) => ({ JobID: params.id, All: false }),
    result: (reply) => found(reply.JobSummary, 'job not found'),
  }),
  plan: route({
    by: Job_Plan,
    path: '/v1/job/:id/plan',
    request: sparseBody(JobPlanBody),
    response: json(Job_Plan.reply),
    security: submitsJob,
  }),
  evaluate: route({
    by: Job_Evaluate,
    path: '/v1/job/:id/evaluate',
    request: optionalBody(JobEvaluateBody),
    response: json(JobRegisterResponse),
  }),
  restart: route({
    by: Job_Restart,
    path: '/v1/job/:id/restart',
    request: optionalBody(struct('', jobRestartOptions)),
    response: json(Job_Restart.reply),
  }),
  runTask: route({
    by: Job_RunTask,
    path: '/v1/job/:id/run-task',
    request: optionalBody(struct('', oneOffOptions)),
    response: json(Job_RunTask.reply),
  }),
  revert: route({
    by: Job_Revert,
    path: '/v1/job/:id/revert',
    request: body(JobRevertBody),
    response: json(JobRegisterResponse),
  }),
  stable: route({
    by: Job_Stable,
    path: '/v1/job/:id/stable',
    request: body(JobStableBody),
    response: json(GenericResponse),
  }),
  dispatch: route({
    by: Job_Dispatch,
    path: '/v1/job/:id/dispatch',
    query: { idempotency_token: text },
    request: body(JobDispatchBody),
    response: json(JobDispatchResponse),
    security: { bodyLimitBytes: dispatchBodyBytes },
  }),
  dispatchPayload: route({
    by: Job_Dispatch,
    path: '/v1/job/:id/dispatch/payload',
    query: { idempotency_token: text, id_prefix_template: text, priority: signedWhole },
    request: streamBody,
    response: json(JobDispatchResponse),
  }),
  tag: route({
    by: Job_TagVersion,
    path: '/v1/job/:id/versions/:tag/tag',
    request: optionalBody(JobTagBody),
    response: json(Job_TagVersion.reply),
  }),
  untag: forward({
    by: Job_TagVersion,
    methods: remove,
    path: '/v1/job/:id/versions/:tag/tag',
    response: json(Job_TagVersion.reply),
    args: ({ params }) => ({ JobID: params.id, Name: params.tag, Version: 0, Tag: null }),
  }),
  statuses: forward({
    by: Job_Statuses,
    path: '/v1/jobs/statuses',
    query: { include_children: flag, sort: text },
    response: json(list(JobStatusesJob)),
    blocking: true,
    paginated: true,
    args: ({ query }) => ({ Jobs: null, IncludeChildren: query.include_children, Sort: query.sort ?? '' }),
    result: (reply) => listed(reply.Jobs),
  }),
  selectedStatuses: forward({
    by: Job_Statuses,
    methods: write,
    path: '/v1/jobs/statuses',
    query: { include_children: flag, sort: text },
    request: optionalBody(JobStatusesBody),
    response: json(list(JobStatusesJob)),
    blocking: true,
    paginated: true,
    args: ({ query, body }) => ({
      Jobs: body?.Jobs ?? null,
      IncludeChildren: query.include_children || (body?.IncludeChildren ?? false),
      Sort: query.sort ?? '',
    }),
    result: (reply) => listed(reply.Jobs),
  }),
  periodicForce: forward({
    by: Periodic_Force,
    path: '/v1/job/:id/periodic/force',
    response: json(PeriodicForceResponse),
    args: ({ params }) => ({ JobID: params.id }),
  }),
});
