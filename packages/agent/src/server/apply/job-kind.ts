// SPDX-License-Identifier: MPL-2.0
// How `serai apply` manages jobs.

import { type ApplyObject, type Job, Job_Deregister, Job_Register } from '@serai/api';
import { runCooperatively } from '#base';
import {
  canonicalizeSubmitted,
  checkJobSize,
  decodeApiJob,
  diffInSlices,
  jobSpecChanged,
  pinnedImageIds,
  withPinnedImages,
} from '#model';
import { deploymentOfVersion, findImage, type StateSnapshot } from '#state';
import { admitSpecification, withJobDefaults } from '../admission/admission.ts';
import { checkRegistrationAllowed, withServerFields } from '../admission/requests.ts';
import { contentHash } from '../core/content-hash.ts';
import { requireJobPermissions, submitterOf } from '../jobs/job-permissions.ts';
import { jobNeedsEvaluation } from '../jobs/job-writes.ts';
import {
  type ApplyHistory,
  type Difference,
  hasNewImage,
  type ObjectKind,
  type Planning,
  rejectInvalidObject,
  requireForApply,
} from './kind.ts';

/** Jobs as objects of `serai apply`. Pruning stops a job and keeps its history. */
export const jobKind: ObjectKind = {
  reads: 'read-job',
  find: (state, { Namespace, ID }) => {
    const job = state.job(Namespace, ID);
    return job && !job.Stop ? { CreateIndex: job.CreateIndex, ModifyIndex: job.JobModifyIndex } : undefined;
  },
  declare: async (object, planning) => {
    const { region } = planning.context.options;
    const spec = decodeApiJob({ Job: object.Spec });
    if (![region, 'global', ''].includes(spec.Region ?? ''))
      rejectInvalidObject([
        `the job is for region ${JSON.stringify(spec.Region)}, but this is ${JSON.stringify(region)}`,
      ]);
    const given = {
      ...spec,
      Namespace: spec.Namespace || planning.namespace,
      Region: spec.Multiregion ? 'global' : region,
    };
    const job = await runCooperatively(canonicalizeSubmitted(given, { nodePool: '' }));
    const endsByItself = job.Stop || (job.Type.endsWith('batch') && jobNeedsEvaluation(job));
    const ranDigest = endsByItself ? contentHash(job) : '';
    const pinned = withPinnedImages(job, (reference) => findImage(planning.state, job.Namespace, reference));
    const imageIds = [...pinnedImageIds(pinned.TaskGroups ?? [])];
    return {
      Namespace: job.Namespace,
      ID: job.ID,
      after: job.DependsOn ?? [],
      ranDigest,
      imageIds,
      compare: (history) => compareJob({ ...history, job, object, imageIds }, planning),
    };
  },
  remove: ({ Namespace, ID }, { guard }) => ({
    authorize: () => requireForApply(guard, Job_Deregister.access.capability, Namespace),
    run: (call) => call(Job_Deregister, { Namespace, JobID: ID }).then(() => ({})),
  }),
};

interface DeclaredJob extends ApplyHistory {
  readonly job: Job;
  readonly object: ApplyObject;
  readonly imageIds: readonly string[];
}

async function compareJob(
  { job, object, imageIds, record, hasRun }: DeclaredJob,
  planning: Planning,
): Promise<Difference | undefined> {
  const { state, guard, source, commit } = planning;
  const { Namespace, ID } = job;
  const stored = state.job(Namespace, ID);
  // It has run and was garbage collected.
  if (!stored && hasRun) return undefined;
  const context = afterEarlierSteps(planning);
  await runCooperatively(checkJobSize(job));
  const { wanted, isSame } = await compareText(context, withScaledCounts(job, stored), stored);
  // A Git source would retry at every sync.
  const isRetry =
    stored !== undefined &&
    isSame &&
    commit === '' &&
    deploymentOfVersion(state, stored)?.Status === 'failed';
  if (isSame && !isRetry) return undefined;
  if (record?.RolledBack.includes(commit) && !hasNewImage(record, imageIds))
    return {
      Action: 'hold',
      Details: ['its deployment failed and was rolled back; it is left as it is until the next commit'],
    };
  const admitted = await admitSpecification(context, wanted, {
    namespace: Namespace,
    submitter: submitterOf(guard),
  });
  planning.jobs.set(`${Namespace}/${ID}`, admitted.job);
  const isRunning = stored !== undefined && !stored.Stop;
  return {
    Action: isRunning ? 'update' : 'create',
    Details: isRetry
      ? ['unchanged, but its deployment failed; it is deployed again']
      : stored?.Stop
        ? ['it is stopped; it is started again']
        : null,
    Diff:
      isRunning && !isRetry
        ? await runCooperatively(diffInSlices(stored, withServerFields(admitted.job, stored), false))
        : null,
    warnings: admitted.warnings,
    authorize: () => {
      requireForApply(guard, Job_Register.access.capability, Namespace);
      requireJobPermissions(guard, { job: wanted, override: false });
      checkRegistrationAllowed(state);
    },
    run: async (call) => {
      const { EvalID, JobModifyIndex } = await call(Job_Register, {
        Namespace,
        Job: wanted,
        Submission: object.Submission,
        Origin: { Source: source, Path: object.Path, Commit: commit },
        RetryFailed: isRetry,
        EnforceIndex: true,
        JobModifyIndex: stored?.JobModifyIndex ?? 0,
      });
      return { EvalID, JobModifyIndex };
    },
  };
}

/** Returns the job to submit. An unchanged file keeps its confinement, whoever applies it, with the users that are allowed now. */
async function compareText(
  context: Parameters<typeof withJobDefaults>[0],
  job: Job,
  stored: Job | undefined,
): Promise<{ wanted: Job; isSame: boolean }> {
  if (!stored) return { wanted: job, isSame: false };
  const ConfinedAs = stored.ConfinedAs ?? 0;
  const kept = { ...job, ConfinedAs };
  const next = withServerFields({ ...(await withJobDefaults(context, kept)), ConfinedAs }, stored);
  if (!jobSpecChanged(stored, next)) return { wanted: kept, isSame: true };
  const isEdited = jobSpecChanged({ ...stored, ConfinedUsers: null }, { ...next, ConfinedUsers: null });
  return { wanted: isEdited ? job : kept, isSame: false };
}

/** The count of a group with an enabled scaling policy belongs to whoever scales it, within the policy's bounds. */
function withScaledCounts(job: Job, stored: Job | undefined): Job {
  const counts = new Map(stored?.TaskGroups?.map(({ Name, Count }) => [Name, Count]));
  const TaskGroups = job.TaskGroups?.map((group) => {
    const count = counts.get(group.Name);
    const policy = group.Scaling;
    return count === undefined || !policy?.Enabled
      ? group
      : { ...group, Count: Math.min(Math.max(count, policy.Min), policy.Max) };
  });
  return { ...job, TaskGroups: TaskGroups ?? null };
}

/** Returns a context whose state has the namespaces and jobs that earlier steps of the plan write. */
function afterEarlierSteps({
  context,
  namespaces,
  jobs,
}: Planning): Parameters<typeof admitSpecification>[0] {
  const state = context.store.snapshot();
  const planned: Pick<StateSnapshot, 'namespace' | 'job' | 'jobs'> = {
    namespace: (name) => namespaces.get(name) ?? state.namespace(name),
    job: (namespace, id) => jobs.get(`${namespace}/${id}`) ?? state.job(namespace, id),
    *jobs(options = {}) {
      for (const job of state.jobs(options)) if (!jobs.has(`${job.Namespace}/${job.ID}`)) yield job;
      for (const job of jobs.values())
        if ((options.namespace ?? job.Namespace) === job.Namespace && job.ID.startsWith(options.prefix ?? ''))
          yield job;
    },
  };
  const view = new Proxy(state, {
    get: (target, key) => {
      const value: unknown = Reflect.get(Object.hasOwn(planned, key) ? planned : target, key);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
  const { options, log, clock, vaults } = context;
  return { options, log, clock, vaults, store: { snapshot: () => view } };
}
