// SPDX-License-Identifier: MPL-2.0
// The first step of a deployment with `pin_images`: the leader has its images pulled, then pins them in the job version.

import type { Deployment, Job } from '@serai/api';
import { AppError, type TaskSet } from '#base';
import { groupsToPull, type ScopeRequest, volumeWriterErrors, withPulledImages } from '#model';
import {
  amendVersion,
  currentRelease,
  findProject,
  isTerminalDeployment,
  type RowChange,
  type StateSnapshot,
  type Tx,
  upsertEvals,
  withRestarts,
  withScope,
} from '#state';
import { stampFor } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import { type DeploymentStepOptions, failDeployment, jobOf } from './deployment-steps.ts';
import { ImagePulls, type PullContext } from './image-pulls.ts';

/** Delay before the result of a deployment's pulls is written again, in milliseconds. */
const retryMs = 1_000;

/** The pins by group and task, or the description of the failure. */
type PullResult = Awaited<ReturnType<ImagePulls['run']>> | string;

/** Pulls the images that active deployments wait for. A new leader starts again, and finds most of them cached. */
export class ImagePuller {
  readonly #context: PullContext;
  readonly #tasks: TaskSet;
  /** By deployment ID. */
  readonly #running = new Map<string, AbortController>();

  constructor(context: PullContext, tasks: TaskSet) {
    this.#context = context;
    this.#tasks = tasks;
  }

  restore(snapshot: StateSnapshot): void {
    for (const deployment of snapshot.deploymentsByCreation()) this.#follow(deployment, snapshot);
  }

  onCommit(changes: readonly RowChange[], snapshot: StateSnapshot): void {
    for (const { table, after } of changes)
      if (table === 'deployments' && after) this.#follow(after as Deployment, snapshot);
  }

  #follow(deployment: Deployment, snapshot: StateSnapshot): void {
    const { ID, Waiting } = deployment;
    if (isTerminalDeployment(deployment)) this.#running.get(ID)?.abort();
    if (isTerminalDeployment(deployment) || !Waiting || this.#running.has(ID)) return;
    const job = jobOf(snapshot, deployment);
    if (!job || groupsToPull(job).length === 0) return;
    const ended = new AbortController();
    this.#running.set(ID, ended);
    this.#tasks.run('pull images', async (leading) => {
      const signal = AbortSignal.any([leading, ended.signal]);
      try {
        await this.#record(ID, await this.#pull(job, signal), signal);
      } finally {
        this.#running.delete(ID);
      }
    });
  }

  async #pull(job: Job, signal: AbortSignal): Promise<PullResult> {
    const over = new AbortController();
    const deadlines = groupsToPull(job).map(({ Update }) => (Update?.ProgressDeadline ?? 0) / 1e6);
    const timer = deadlines.includes(0)
      ? undefined
      : this.#context.clock.after(Math.max(...deadlines), () => over.abort(), { unref: true });
    try {
      return await new ImagePulls(this.#context, job, AbortSignal.any([signal, over.signal])).run();
    } catch (error) {
      return over.signal.aborted
        ? 'Failed to pull images within the progress deadline'
        : AppError.from(error).message;
    } finally {
      timer?.cancel();
      // After a failure, other pulls may still be running.
      over.abort();
    }
  }

  async #record(deploymentId: string, result: PullResult, signal: AbortSignal): Promise<void> {
    const { writes, options, clock, log } = this.#context;
    while (!signal.aborted) {
      const stamp = stampFor(this.#context);
      try {
        await writes.write(typeof result === 'string' ? 'fail deployment' : 'pin images', (tx) =>
          recordPulls(
            tx,
            { deploymentId, result },
            { trackedVersions: options.jobTrackedVersions, stamp: stamp() },
          ),
        );
        return;
      } catch (error) {
        if (signal.aborted) return;
        log.error('failed to record the images of a deployment', { deployment_id: deploymentId, error });
        await clock.sleep(retryMs, this.#tasks.signal);
      }
    }
  }
}

/** State operation that pins a version's images and lets its deployment go on, or fails it. */
function recordPulls(
  tx: Tx,
  { deploymentId, result }: { readonly deploymentId: string; readonly result: PullResult },
  options: DeploymentStepOptions,
): void {
  const deployment = tx.deployment(deploymentId);
  const job = deployment && !isTerminalDeployment(deployment) ? jobOf(tx, deployment) : undefined;
  if (!deployment || !job || groupsToPull(job).length === 0) return;
  if (typeof result === 'string') {
    failDeployment(tx, { deployment, description: result }, options);
    return;
  }
  const previous = tx.jobVersion(job.Namespace, job.ID, job.Version - 1);
  const pinned = withPulledImages(job, result, previous);
  // The volumes of its images were unknown when the job was admitted.
  const [error] = volumeWriterErrors(pinned);
  if (error !== undefined) {
    failDeployment(tx, { deployment, description: `Failed because ${error}` }, options);
    return;
  }

  // A release leaves out the services whose tags turn out not to have moved.
  const request = refreshingRelease(tx, job);
  const scoped =
    previous && (request ? withScope(tx, pinned, request, previous) : withRestarts(tx, pinned, previous));
  amendVersion(tx, scoped ?? pinned);
  const of = { triggeredBy: 'deployment-watcher', priority: deployment.EvalPriority, deploymentId };
  upsertEvals(tx, [jobEvaluation(job, of, options.stamp)]);
}

/** Returns what a project's release has asked for, if this version is one that pulls pinned tags again. */
function refreshingRelease(tx: Tx, job: Job): ScopeRequest | undefined {
  const isRefreshed = Object.values(job.Release?.Groups ?? {}).some(({ Pull }) => Pull === 'always');
  const release = isRefreshed ? currentRelease(findProject(tx, job.Namespace, job.ID)) : undefined;
  const draft = release && tx.get('releaseDrafts', release.OperationID);
  return draft && { kind: 'release', kept: draft.Options.KeptGroups ?? [] };
}
