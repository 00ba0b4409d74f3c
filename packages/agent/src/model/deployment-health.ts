// SPDX-License-Identifier: MPL-2.0
// Which of a deployment's allocations count toward its promotion and its success.

import type { Allocation, DeploymentState } from '@serai/api';
import { clientStatus, findTaskGroup, isServerTerminal, isTerminal } from './alloc.ts';
import { isComposeJob } from './healthcheck.ts';
import { instanceKey } from './rollout.ts';

type Health = Pick<Allocation, 'DeploymentStatus' | 'DesiredStatus' | 'ClientStatus' | 'TaskGroup'> &
  Partial<Pick<Allocation, 'Job'>>;

/** Whether an allocation became healthy and has not failed since. */
export const isProven = (alloc: Health): boolean =>
  alloc.DeploymentStatus?.Healthy === true && (alloc.ClientStatus !== clientStatus.failed || mayExit(alloc));

/** As with Docker Compose, the exit of a service with `restart: "no"` does not undo its release, unless others need it. */
function mayExit({ Job: job, TaskGroup, DeploymentStatus }: Health): boolean {
  if (!job || !isComposeJob(job) || DeploymentStatus?.Canary) return false;
  if (job.TaskGroups?.some(({ DependsOn }) => DependsOn?.some(({ Name }) => Name === TaskGroup)))
    return false;
  const { ReschedulePolicy: policy, Tasks } = findTaskGroup(job, TaskGroup) ?? {};
  return (
    !policy?.Unlimited && !policy?.Attempts && !Tasks?.every(({ RestartPolicy }) => RestartPolicy?.Attempts)
  );
}

/** Whether a canary allows a promotion. That of a system job does so even without its node, since it cannot move. */
export const isPromotable = (canary: Health, jobType: string | undefined): boolean =>
  isProven(canary) && (jobType === 'system' || !isServerTerminal(canary));

/** Whether a group is finished or waiting for promotion, so that no deadline applies. */
export const hasEnoughHealthy = ({
  HealthyAllocs,
  Promoted,
  DesiredCanaries,
  DesiredTotal,
}: DeploymentState): boolean =>
  HealthyAllocs >= (DesiredCanaries > 0 && !Promoted ? DesiredCanaries : DesiredTotal);

/**
 * Counts the healthy instances among a group's allocations in one deployment. One that was stopped or lost counts until
 * it is replaced, so that, as in Nomad, a proven version does not fail because it lacks a node.
 */
export function healthyInstances(allocs: readonly Allocation[]): number {
  const newestFirst = allocs.toSorted((a, b) => b.CreateIndex - a.CreateIndex);
  const stays = (alloc: Allocation): boolean =>
    !isTerminal(alloc) && !alloc.DesiredTransition.Migrate && alloc.ClientStatus !== clientStatus.unknown;
  let count = 0;
  for (const same of Map.groupBy(newestFirst, instanceKey).values()) {
    const proven = same.filter((alloc, age) => isProven(alloc) && (age === 0 || !isTerminal(alloc)));
    // Two instances can keep one name, if the count is raised during a surge.
    if (proven.length > 0) count += Math.max(1, proven.filter(stays).length);
  }
  return count;
}

/** Whether an allocation that was reported healthy has failed or become unhealthy, or has returned with its node. */
export function hasRelapsedOrReturned(before: Allocation | undefined, after: Allocation): boolean {
  if (before?.DeploymentID !== after.DeploymentID || !before.DeploymentStatus?.Healthy) return false;
  if (isProven(after)) return isTerminal(before) && !isTerminal(after);
  return after.DeploymentStatus?.Healthy ? isProven(before) : after.DeploymentStatus?.Healthy === false;
}
