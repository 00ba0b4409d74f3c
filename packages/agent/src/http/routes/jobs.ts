// SPDX-License-Identifier: MPL-2.0
import {
  decode,
  type Input,
  type Job,
  Job_Deregister,
  Job_Dispatch,
  Job_Evaluate,
  Job_GetJob,
  Job_GetJobSubmission,
  Job_GetJobVersions,
  Job_Plan,
  Job_Register,
  Job_Restart,
  Job_Revert,
  Job_RunTask,
  Job_Stable,
  Job_TagVersion,
  Job_Validate,
  type JobRegisterBody,
  type JobSpec,
  JobSubmission,
  make,
  type routes,
  type Static,
  type WriteRequest,
} from '@serai/api';
import { AppError, must, runCooperatively } from '#base';
import { canonicalizeSubmitted, jobBytes, oversubscriptionIn, oversubscriptionProbe } from '#model';
import { largeHistoryBytes } from '../limits.ts';
import { keyProblemsOf } from '../request/body.ts';
import type { Call, HandlersOf } from '../request/call.ts';
import { json, type Meta, type Outcome } from '../response/outcome.ts';
import { findAction } from './action-target.ts';
import { execOutcome } from './exec.ts';
import { found, notFound } from './found.ts';

/** HTTP handlers for jobs in the Nomad-compatible API. */
export const jobHandlers: HandlersOf<typeof routes.jobs> = {
  register: (call) => register(call, undefined),
  update: (call) => register(call, call.params.id),

  parse: async (call) => {
    const { JobHCL, Variables, Canonicalize } = call.body;
    if (JobHCL === '') throw new AppError('invalid', 'Job spec is empty');
    try {
      const job = await call.services.parseJob({
        source: JobHCL,
        variables: Variables,
        flags: Object.entries(call.body.VariableFlags ?? {}).map(([name, value]) => `${name}=${value}`),
        hcl1: call.body.hclv1,
        canonicalize: Canonicalize,
      });
      return json(job);
    } catch (error) {
      if (error instanceof AppError && error.code === 'invalid')
        throw new AppError('invalid', `Failed to parse job: ${error.message}`, { cause: error });
      throw error;
    }
  },

  convertCompose: async (call) => {
    const convert = must(call.services.convertCompose, 'Compose converter');
    if (!call.body.ForRelease) return json(await convert(call.body, 'off'));
    const { job, write } = await prepareJob(call, oversubscriptionProbe('probe'), {});
    const { Warnings } = await call.services.rpc.call(Job_Validate, { ...write, Job: job }, call);
    return json(await convert(call.body, oversubscriptionIn(Warnings)));
  },

  validate: async (call) => {
    const { Job: spec, ...body } = call.body;
    // Missing fields, even the ID, are reported in the response.
    const { job, write } = await prepareJob(call, spec, body, { needsId: false });
    const reply = await call.services.rpc.call(Job_Validate, { ...write, Job: job }, call);
    return await withKeyProblems(reply, call.body);
  },

  deregister: async (call) => {
    const { purge, global, eval_priority, no_shutdown_delay } = call.query;
    checkPriority(eval_priority);
    const reply = await call.services.rpc.call(
      Job_Deregister,
      {
        ...call.write(),
        JobID: call.params.id,
        Purge: purge,
        Global: global,
        EvalPriority: eval_priority ?? 0,
        NoShutdownDelay: no_shutdown_delay,
      },
      call,
    );
    return json(reply, { Index: reply.Index });
  },

  submission: async (call) => {
    const { version } = call.query;
    if (version === undefined)
      throw new AppError('invalid', 'must provide a job version: add version=<number>');
    const args = { ...call.read(), JobID: call.params.id, Version: version };
    const reply = await call.services.rpc.call(Job_GetJobSubmission, args, call);
    return found(reply.Submission, reply, 'job source not found');
  },

  versions: async (call) => {
    const { diffs, diff_version, diff_tag = '' } = call.query;
    const args = {
      ...call.read(),
      JobID: call.params.id,
      Diffs: diffs || diff_version !== undefined || diff_tag !== '',
      DiffVersion: diff_version ?? null,
      DiffTagName: diff_tag,
    };
    const reply = await call.services.rpc.call(Job_GetJobVersions, args, call);
    if (!reply.Versions?.length) throw notFound(reply, 'job versions not found');
    const large = reply.Versions.reduce((sum, job) => sum + jobBytes(job), 0) > largeHistoryBytes;
    return { kind: 'json', value: reply, meta: reply, large };
  },

  action: async (call) => {
    const { action = '', allocID = '', group = '', task = '', tty, ws_handshake } = call.query;
    if (action === '') throw new AppError('invalid', 'must provide the name of an action: add action=<name>');
    const wanted = { JobID: call.params.id, action, allocID, group, task };
    return execOutcome(
      call,
      { tty, JobID: wanted.JobID, Action: action, find: (token) => findAction(call, wanted, token) },
      ws_handshake,
    );
  },

  plan: async (call) => {
    const { Job: spec, ...body } = call.body;
    const { job, write } = await prepareJob(call, spec, body);
    checkPath(job, call.params.id);
    const reply = await call.services.rpc.call(
      Job_Plan,
      { ...write, Job: job, Diff: body.Diff ?? false, PolicyOverride: body.PolicyOverride ?? false },
      call,
    );
    return await withKeyProblems(reply, call.body, { Index: reply.Index });
  },

  evaluate: async (call) => {
    const { id } = call.params;
    const { JobID = '', EvalOptions = { ForceReschedule: false } } = call.body ?? {};
    if (JobID !== '' && JobID !== id) throw mismatch();
    const reply = await call.services.rpc.call(
      Job_Evaluate,
      { ...call.write(), JobID: id, EvalOptions },
      call,
    );
    return json(reply, { Index: reply.Index });
  },

  restart: async (call) => {
    const args = make(Job_Restart.request, { ...call.body, ...call.write(), JobID: call.params.id });
    const reply = await call.services.rpc.call(Job_Restart, args, call);
    return json(reply, { Index: reply.Index });
  },

  runTask: async (call) => {
    const args = make(Job_RunTask.request, { ...call.body, ...call.write(), JobID: call.params.id });
    const reply = await call.services.rpc.call(Job_RunTask, args, call);
    return json(reply, { Index: reply.Index });
  },

  revert: async (call) => {
    const { id } = call.params;
    if (call.body.JobID === '') throw new AppError('invalid', 'JobID must be specified');
    if (call.body.JobID !== id) throw new AppError('invalid', 'Job ID does not match');
    const reply = await call.services.rpc.call(Job_Revert, { ...call.write(), ...call.body }, call);
    return json(reply, { Index: reply.Index });
  },

  stable: async (call) => {
    const { id } = call.params;
    if (call.body.JobID === '') throw new AppError('invalid', 'JobID must be specified');
    if (call.body.JobID !== id) throw new AppError('invalid', 'Job ID does not match');
    const reply = await call.services.rpc.call(Job_Stable, { ...call.write(), ...call.body }, call);
    return json(reply, { Index: reply.Index });
  },

  dispatch: async (call) => {
    const { id } = call.params;
    if (call.body.JobID !== '' && call.body.JobID !== id) {
      throw new AppError('invalid', 'Job ID does not match');
    }
    const args = { ...call.write(), ...call.body, JobID: id };
    const reply = await call.services.rpc.call(Job_Dispatch, args, call);
    return json(reply, { Index: reply.Index });
  },

  dispatchPayload: async (call) => {
    const { id_prefix_template = '', priority = 0 } = call.query;
    const pieces: Uint8Array[] = [];
    for await (const piece of call.bodyStream()) pieces.push(piece);
    const payload = Buffer.concat(pieces);
    const reply = await call.services.rpc.call(
      Job_Dispatch,
      {
        ...call.write(),
        JobID: call.params.id,
        Payload: payload.length === 0 ? null : payload.toString('base64'),
        Meta: null,
        IdPrefixTemplate: id_prefix_template,
        Priority: priority,
      },
      call,
    );
    return json(reply, { Index: reply.Index });
  },

  tag: async (call) => {
    const { id: JobID, tag: Name } = call.params;
    const { Version = 0, Description = '', Latest = false } = call.body ?? {};
    const version = Latest ? await newestVersion(call) : Version;
    const Tag = { Name, Description, TaggedTime: 0 };
    const args = { ...call.write(), JobID, Name, Version: version, Tag };
    const reply = await call.services.rpc.call(Job_TagVersion, args, call);
    return json(reply, { Index: reply.Index });
  },
};

async function newestVersion(call: JobCall & Pick<Call, 'services' | 'signal'>): Promise<number> {
  const { Job: job } = await call.services.rpc.call(Job_GetJob, jobRead(call), call);
  if (!job) throw new AppError('not-found', 'job not found');
  return job.Version;
}

interface JobCall extends Pick<Call, 'read'> {
  readonly params: { readonly id: string };
}

function jobRead(call: JobCall) {
  return { ...call.read(), JobID: call.params.id, All: false };
}

type RegisterCall = Pick<Call, 'write' | 'named' | 'agentRegion' | 'services' | 'signal'> & {
  readonly body: Input<Static<typeof JobRegisterBody>>;
};

async function register(call: RegisterCall, pathId: string | undefined): Promise<Outcome> {
  const { Job: spec, Submission, ...body } = call.body;
  const { job, write } = await prepareJob(call, spec, body);
  if (pathId !== undefined) checkPath(job, pathId);
  checkPriority(body.EvalPriority);
  const reply = await call.services.rpc.call(
    Job_Register,
    {
      ...write,
      Job: job,
      Submission: Submission ? decode(JobSubmission, Submission) : null,
      EnforceIndex: body.EnforceIndex ?? false,
      JobModifyIndex: body.JobModifyIndex ?? 0,
      ...(body.PreserveResources ? { PreserveResources: true } : {}),
      PreserveCounts: body.PreserveCounts ?? false,
      RetryFailed: body.RetryFailed ?? false,
      ...(body.PullGroups?.length ? { PullGroups: body.PullGroups.filter((name) => name !== null) } : {}),
      PolicyOverride: body.PolicyOverride ?? false,
      EvalPriority: body.EvalPriority ?? 0,
    },
    call,
  );
  return await withKeyProblems(reply, call.body, { Index: reply.Index });
}

/** Adds warnings about unknown keys in the submitted job to a response. */
async function withKeyProblems(reply: object, body: object, meta?: Meta): Promise<Outcome> {
  return { kind: 'json', value: reply, meta, warnings: await keyProblemsOf(body) };
}

/** The job with its defaults, and namespace and region by Nomad's order of precedence. */
export async function prepareJob(
  call: Pick<Call, 'write' | 'named' | 'agentRegion'>,
  spec: Input<JobSpec> | null | undefined,
  body: { readonly Region?: string | null | undefined; readonly Namespace?: string | null | undefined },
  { needsId } = { needsId: true },
): Promise<{ readonly job: Job; readonly write: WriteRequest }> {
  if (!spec) throw new AppError('invalid', 'Job must be specified');
  if (needsId && !spec.ID) throw new AppError('invalid', "Job ID hasn't been provided");
  const named = call.named();
  const namespace = named.namespace || body.Namespace || spec.Namespace || 'default';
  if (namespace === '*')
    throw new AppError('invalid', 'a job needs one namespace: "*" can only be used to read');
  const own = spec.Region === 'global' ? '' : spec.Region;
  const region = body.Region || named.region || own || call.agentRegion;
  const given = { ...spec, Namespace: namespace, Region: spec.Multiregion ? 'global' : region };
  // Leave the node pool unset. The server takes the default from the job's namespace.
  const job = await runCooperatively(canonicalizeSubmitted(given, { nodePool: '' }));
  return { job, write: { ...call.write(), Region: region, Namespace: namespace } };
}

function checkPath(job: Job, pathId: string): void {
  if (job.ID !== pathId) throw mismatch();
}

function mismatch(): AppError {
  return new AppError('invalid', 'Job ID does not match name');
}

/** 0 or missing: the job's own. */
function checkPriority(priority: number | null | undefined): void {
  if (priority === null || priority === undefined || priority === 0) return;
  if (priority < 1 || priority > 100)
    throw new AppError('invalid', 'eval priority must be between 1 and 100 inclusive');
}
