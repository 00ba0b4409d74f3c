// SPDX-License-Identifier: MPL-2.0
// Makes a rolling restart wait for the instances that a deployment, drain or replacement has taken down.

import { type Allocation, allocRestartStatus, type Job } from '@serai/api';
import { findTaskGroup, instanceKey, instancesDownForRestart, isTerminal } from '#model';
import { isTerminalDeployment, type StateReader } from '#state';

/** The state from which the leader tells whether a job is being rolled out. */
export type RolloutReader = Pick<StateReader, 'evalsByJob' | 'latestDeployment'>;

/** Whether a job has an unfinished deployment. */
export function hasActiveDeployment(state: RolloutReader, job: Pick<Job, 'Namespace' | 'ID'>): boolean {
  const deployment = state.latestDeployment(job.Namespace, job.ID);
  return deployment !== undefined && !isTerminalDeployment(deployment);
}

/** Whether the scheduler may be stopping a job's allocations now, from a snapshot that lacks a restart that starts later. */
export function isBeingScheduled(state: RolloutReader, job: Pick<Job, 'Namespace' | 'ID'>): boolean {
  return state
    .evalsByJob(job.Namespace, job.ID)
    .some(({ Status, Wait, WaitUntil }) => Status === 'pending' && !Wait && !(Date.parse(WaitUntil) > 0));
}

type Availability = 'available' | 'starting' | 'leaving' | 'unhealthy';

function availabilityOf(alloc: Allocation): Availability {
  const { Migrate, Surge, Restart } = alloc.DesiredTransition;
  if (Migrate && !Surge) return 'leaving';
  const healthy = alloc.DeploymentStatus?.Healthy ?? null;
  // A client reports deployment health once, so a completed restart is the newer result.
  if (healthy === false) return Restart?.Status === allocRestartStatus.complete ? 'available' : 'unhealthy';
  if (healthy || alloc.ClientStatus === 'unknown') return 'available';
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  const strategy = alloc.DeploymentID === '' ? group?.Migrate : group?.Update;
  const reportsHealth = strategy && strategy.HealthCheck !== 'manual';
  return reportsHealth || alloc.ClientStatus === 'pending' ? 'starting' : 'available';
}

/** Counts the unavailable instances of one task group against the batch size of a rolling restart. */
export class RestartBudget {
  /** Instances that are starting, leaving or restarting, which ends by a deadline. */
  readonly #changing: Set<string>;
  readonly #unhealthy = new Set<string>();
  readonly #isDeploying: boolean;

  constructor(members: readonly Allocation[], isDeploying: boolean) {
    this.#isDeploying = isDeploying;
    this.#changing = instancesDownForRestart(members.filter((alloc) => !hasFailedRestart(alloc)));
    const live = members.filter((alloc) => !isTerminal(alloc));
    for (const [key, allocs] of Map.groupBy(live, instanceKey)) {
      const states = allocs.map(availabilityOf);
      if (states.includes('available')) continue;
      (states.every((state) => state === 'unhealthy') ? this.#unhealthy : this.#changing).add(key);
    }
  }

  /** Counts an allocation as restarting and returns true, unless too many other instances are unavailable. */
  take(alloc: Allocation): boolean {
    const restart = alloc.DesiredTransition.Restart;
    const key = instanceKey(alloc);
    // Outside a deployment nothing replaces an unhealthy instance, so a user's request would wait forever.
    const unhealthy = restart?.Automatic || this.#isDeploying ? this.#unhealthy : undefined;
    const others =
      this.#changing.size + (unhealthy?.size ?? 0) - Number(this.#changing.has(key) || !!unhealthy?.has(key));
    if (others >= (restart?.BatchSize ?? 1) && !isDownAlready(alloc)) return false;
    this.#unhealthy.delete(key);
    this.#changing.add(key);
    return true;
  }
}

/** A failed restart holds up the others by its own rules, which let a user try again. */
function hasFailedRestart(alloc: Allocation): boolean {
  return alloc.DesiredTransition.Restart?.Status === allocRestartStatus.failed;
}

/** Restarting such an allocation costs no availability, and may repair it. */
function isDownAlready(alloc: Allocation): boolean {
  const state = availabilityOf(alloc);
  // An in-place update resets the health of an allocation that keeps serving.
  const isUpdatedInPlace = alloc.CreateIndex < (alloc.Job?.JobModifyIndex ?? 0);
  return state === 'unhealthy' || (state === 'starting' && !isUpdatedInPlace);
}
