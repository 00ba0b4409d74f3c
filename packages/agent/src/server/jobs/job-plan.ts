// SPDX-License-Identifier: MPL-2.0
// Job.Plan: a dry run of the scheduler on a view of the state in which the job is registered.

import { type Job, Job_Plan, type PlanAnnotations, zeroTime } from '@serai/api';
import { AppError, runCooperatively } from '#base';
import {
  annotateDiff,
  diffInSlices,
  formatWarnings,
  isProjectJob,
  jobSpecChanged,
  serviceChanges,
  skippedGroups,
} from '#model';
import { acceptPlan, type EvalOutcome, overlayState, processEval, type StateView } from '#scheduler';
import { type StateSnapshot, withRestarts } from '#state';
import { admitSpecification } from '../admission/admission.ts';
import { withServerFields } from '../admission/requests.ts';
import type { Submitter } from '../admission/rule.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { namespaceOf } from '../core/query.ts';
import { stampNow } from '../core/stamp.ts';
import { newEvaluation } from '../evals/evaluations.ts';
import { allocListStub } from '../lists/alloc-stub.ts';
import type { JobContext } from './context.ts';
import { requireJobPermissions, submitterOf } from './job-permissions.ts';
import { nextLaunchMs } from './launch/periodic-schedule.ts';

/** Returns the Job.Plan endpoint, which previews what registering a job would do. */
export function jobPlanEndpoints(context: JobContext): readonly Endpoint[] {
  return [
    endpoint(Job_Plan, (args, { guard }) => {
      requireJobPermissions(guard, { job: args.Job, override: args.PolicyOverride });
      return plan(context, args, submitterOf(guard, args.PolicyOverride));
    }),
  ];
}

async function plan(
  context: JobContext,
  args: Args<typeof Job_Plan>,
  submitter: Submitter,
): Promise<Reply<typeof Job_Plan>> {
  if (!args.Job) throw new AppError('invalid', 'missing job for planning');
  const { job: submitted, warnings } = await admitSpecification(context, args.Job, {
    namespace: namespaceOf(args),
    submitter,
  });
  const snapshot = context.store.snapshot();
  const existing = snapshot.job(submitted.Namespace, submitted.ID);
  const version = plannedVersion(existing, submitted, snapshot.index + 1);
  // A project's preview plans only some services, and explains such restarts itself.
  const planned = isProjectJob(existing) ? version : withRestarts(snapshot, version);
  const evaluation = newEvaluation(
    {
      Namespace: planned.Namespace,
      Priority: planned.Priority,
      Type: planned.Type,
      TriggeredBy: 'job-register',
      JobID: planned.ID,
      JobModifyIndex: planned.JobModifyIndex,
      AnnotatePlan: true,
    },
    stampNow(context),
  );
  const view = viewWith(snapshot, planned);
  const outcome = await processEval(evaluation, {
    state: view,
    random: context.random,
    nowNs: () => context.clock.nowNs(),
    region: context.options.region,
    submit: async (proposed) => ({ result: acceptPlan(proposed), state: view }),
  });
  const diff = args.Diff
    ? annotateDiff(
        await runCooperatively(diffInSlices(existing, planned, true)),
        { old: existing ?? null, new: planned },
        outcome.annotations?.DesiredTGUpdates,
      )
    : null;
  return {
    Annotations: withPreempted(outcome),
    FailedTGAllocs: outcome.evaluation.FailedTGAllocs,
    JobModifyIndex: existing?.JobModifyIndex ?? 0,
    CreatedEvals: outcome.created.length > 0 ? outcome.created : null,
    Diff: diff,
    ...(isProjectJob(existing) && { ServiceChanges: Object.fromEntries(serviceChanges(existing, planned)) }),
    NextPeriodicLaunch: nextPeriodicLaunch(context, planned),
    Warnings: formatWarnings(warnings),
    Index: snapshot.index,
  };
}

/** Returns the plan's annotations with summaries of the allocations that would be preempted. */
function withPreempted(outcome: EvalOutcome): PlanAnnotations | null {
  if (!outcome.annotations) return null;
  const evicted = [...(outcome.plans.at(-1)?.nodePreemptions.values() ?? [])].flat();
  return {
    ...outcome.annotations,
    PreemptedAllocs: evicted.length === 0 ? null : evicted.map((alloc) => allocListStub(alloc)),
  };
}

function plannedVersion(existing: Job | undefined, job: Job, index: number): Job {
  const own = withServerFields(job, existing);
  const changed = !existing || jobSpecChanged(existing, own);
  return {
    ...own,
    // The services that an unchanged project skips stay out of the plan.
    ...(!changed && existing.Release && skippedGroups(existing).length > 0 && { Release: existing.Release }),
    Version: existing ? existing.Version + (changed ? 1 : 0) : 0,
    CreateIndex: existing?.CreateIndex ?? index,
    ModifyIndex: index,
    JobModifyIndex: existing && !changed ? existing.JobModifyIndex : index,
  };
}

function nextPeriodicLaunch(context: JobContext, job: Job): string {
  const nextMs = nextLaunchMs(job, context.clock.nowMs());
  return nextMs === undefined ? zeroTime : new Date(nextMs).toISOString();
}

/** Returns a view of the snapshot as if this job were registered. */
function viewWith(snapshot: StateSnapshot, job: Job): StateView {
  const isIt = (namespace: string, id: string): boolean => namespace === job.Namespace && id === job.ID;
  return overlayState(snapshot, {
    job: (namespace, id) => (isIt(namespace, id) ? job : snapshot.job(namespace, id)),
    jobVersion: (namespace, id, version) =>
      isIt(namespace, id) && version === job.Version ? job : snapshot.jobVersion(namespace, id, version),
  });
}
