// SPDX-License-Identifier: MPL-2.0
// Finds out whether a job that matches its file is also deployed, so that a repeated `serai apply` doesn't hide a failure.

import type { Job, UndeployedJob } from '@serai/api';
import { dependencyWaitMessage, hasBatchJobFailed, hasBatchJobTimedOut, isOrdinaryWait } from '#scheduler';
import { deploymentOfVersion, type StateReader } from '#state';
import {
  awaitsScheduler,
  failedRetry,
  finalFailure,
  schedulerFailureText,
} from '../evals/scheduling-status.ts';
import { jobCommand } from '../overview/attention/job-words.ts';
import { unreplacedFailures } from '../overview/status/absence.ts';
import { jobView } from '../overview/status/service.ts';

/** Whether a deployed service or system job has failed allocations that the scheduler won't replace. */
function hasFailedSinceDeployment(state: StateReader, job: Job): boolean {
  return (
    (job.Type === 'service' || job.Type === 'system') &&
    (deploymentOfVersion(state, job)?.Status ?? 'successful') === 'successful' &&
    unreplacedFailures(jobView(state, job)).length > 0 &&
    !state
      .evalsByJob(job.Namespace, job.ID)
      .some(({ Status }) => Status === 'pending' || Status === 'blocked')
  );
}

/** Says why a job's current version is not deployed. A batch job counts as deployed once it is placed, unless it failed. */
export function whyUndeployed(
  state: StateReader,
  job: Job,
): Pick<UndeployedJob, 'Failed' | 'Reason'> | undefined {
  if (job.Stop) return undefined;
  const failed = (Reason: string) => ({ Failed: true, Reason });
  const waiting = (Reason: string) => ({ Failed: false, Reason });
  if (hasBatchJobFailed(state, job) || hasFailedSinceDeployment(state, job))
    return failed(
      `it failed; change it, or retry it with "${jobCommand('job eval -force-reschedule', job)}"`,
    );
  if (hasBatchJobTimedOut(state, job)) return failed('it exceeded its max_run_duration');
  const deployment = deploymentOfVersion(state, job);
  if (job.Stable || deployment?.Status === 'successful') return undefined;
  if (deployment?.Status === 'failed') return failed(deployment.StatusDescription);
  const evals = state.evalsByJob(job.Namespace, job.ID);
  const unscheduled = waiting('waiting for the scheduler');
  const retry = failedRetry(evals);
  if (retry) return failed(schedulerFailureText(retry));
  if (awaitsScheduler(evals)) return unscheduled;
  const blocked = evals.find(({ Status }) => Status === 'blocked');
  const [metric] = Object.values(blocked?.FailedTGAllocs ?? {});
  if (metric?.WaitingFor) {
    // The evaluation's own message may be out of date.
    const { JobID } = metric.WaitingFor;
    const Message = dependencyWaitMessage(state, job.Namespace, JobID);
    if (Message === undefined) return unscheduled;
    return isOrdinaryWait({ JobID, Message }) ? waiting(Message) : failed(Message);
  }
  if (metric) return failed(`it can't be placed; see "${jobCommand('job placement', job)}"`);
  if (deployment && deployment.Status !== 'cancelled') return waiting(deployment.StatusDescription);
  const failure = finalFailure(evals, job.JobModifyIndex);
  return failure && failed(schedulerFailureText(failure));
}
