// SPDX-License-Identifier: MPL-2.0
// Makes a rolling restart wait for the instances that a deployment, drain or replacement has taken down.

import type { Allocation, Job } from '@serai/api';
import {
  instanceKey,
  isAllocBrokenByRestart,
  isAllocRestarting,
  isServerTerminal,
  isTerminal,
  reportedHealth,
  type ServingCount,
  servingLevel,
  wasResumed,
} from '#model';
import { hasRescheduleAttempts } from '#scheduler';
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

/**
 * Counts the instances of a group that a rolling restart waits for if they don't serve. Those without a reachable node
 * are left out. So are broken ones unless `withBroken` is set, because nothing may ever repair them.
 */
export function expectedInstances(
  members: readonly Allocation[],
  serving: ServingCount,
  withBroken: boolean,
): number {
  const isExpected = (alloc: Allocation): boolean => {
    if (isAllocRestarting(alloc)) return true;
    if (isServerTerminal(alloc) || alloc.DeploymentStatus?.Canary) return false;
    if (isTerminal(alloc))
      return withBroken && alloc.ClientStatus === 'failed' && hasRescheduleAttempts(alloc, alloc.ModifyTime);
    // A failed restart holds up the others by its own rules, which let a user try again.
    if (isAllocBrokenByRestart(alloc)) return false;
    if (alloc.ClientStatus === 'unknown') return wasResumed(alloc);
    const isChanging = alloc.DesiredTransition.Migrate || reportedHealth(alloc) === undefined;
    if (isChanging || serving.levelOf(alloc) === servingLevel.full) return true;
    // The nodes of a system job don't stand in for each other, so one's failing check holds up no other.
    return withBroken && (alloc.Job?.Type !== 'system' || reportedHealth(alloc) === false);
  };
  return new Set(members.filter(isExpected).map(instanceKey)).size;
}
