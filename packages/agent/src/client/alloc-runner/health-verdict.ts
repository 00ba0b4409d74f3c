// SPDX-License-Identifier: MPL-2.0
// An allocation is healthy once its long-running tasks have run, and its checks have passed, for min_healthy_time. Pure.

import { type Allocation, formatDuration, type Job, type TaskGroup } from '@serai/api';
import { hasDockerHealth, isDeployedType } from '#model';
import type { CheckHealth } from '../checks/check-runner.ts';
import { isLongRunning } from '../task/task-view.ts';
import type { HookedTask } from './alloc-hook.ts';
import {
  comingFailure,
  crashLoopReason,
  type FailurePolicy,
  failedCheckReason,
  failurePolicyOf,
} from './release-failure.ts';

const nsPerMs = 1_000_000;
/** Interval in milliseconds at which an allocation that waits for a dump is judged again. */
const dumpPollMs = 1_000;

/** The health settings from a group's `update` or `migrate` block. */
export interface HealthPolicy {
  readonly minHealthyNs: number;
  readonly deadlineNs: number;
  /** `health_check = "checks"` */
  readonly useChecks: boolean;
  /** The group's `run`. Its tasks may then finish, after which the servers count the allocation as healthy. */
  readonly run?: string;
  /** Set in a deployment of containers with Docker's rules, which fails as soon as one of them has. */
  readonly failure?: FailurePolicy;
}

/** Returns the rules for judging an allocation's health, or undefined if its health is not needed. */
export function healthPolicyOf(alloc: Allocation, job: Job, group: TaskGroup): HealthPolicy | undefined {
  const known = alloc.DeploymentStatus?.Healthy;
  if (!isDeployedType(job.Type) || (known !== null && known !== undefined)) return undefined;
  const strategy = alloc.DeploymentID !== '' ? group.Update : group.Migrate;
  if (!strategy || strategy.HealthCheck === 'manual') return undefined;
  // Nothing follows a rollback that fails, so it gets all of its time.
  const failsEarly =
    alloc.DeploymentID !== '' &&
    !job.Release?.IsRollback &&
    group.Tasks?.some((task) => hasDockerHealth(job, task));
  return {
    minHealthyNs: strategy.MinHealthyTime,
    deadlineNs: strategy.HealthyDeadline,
    useChecks: strategy.HealthCheck === 'checks',
    ...(group.Run ? { run: group.Run } : {}),
    ...(failsEarly && { failure: failurePolicyOf(alloc, job, group) }),
  };
}

/** Whether an allocation is healthy, unhealthy, or not yet known to be either. */
export type HealthVerdict =
  | { readonly kind: 'healthy' }
  | { readonly kind: 'unhealthy'; readonly reason: string }
  /** Evaluate again at that time, or when a task changes. */
  | { readonly kind: 'unknown'; readonly againAtMs: number };

/** The task states, check results and policy that decide an allocation's health. */
export interface HealthInput {
  readonly policy: HealthPolicy;
  readonly tasks: readonly HookedTask[];
  /** The checks that must pass. */
  readonly checks: readonly CheckHealth[];
  readonly nowMs: number;
  /** When health tracking started. */
  readonly beganMs: number;
}

/** Decides whether an allocation is healthy from its tasks, checks and deadlines. */
export function healthVerdict({ policy, tasks, checks, nowMs, beganMs }: HealthInput): HealthVerdict {
  const failed = tasks.find(({ state }) => state.Failed);
  if (failed) return { kind: 'unhealthy', reason: 'Unhealthy because of failed task' };
  const lasting = tasks.filter((task) => isLongRunning(task) && !(policy.run && task.state.State === 'dead'));
  const ended = lasting.find(({ state }) => state.State === 'dead');
  if (ended) return { kind: 'unhealthy', reason: 'Unhealthy because of dead task' };
  if (tasks.some(({ awaitsDump }) => awaitsDump)) return { kind: 'unknown', againAtMs: nowMs + dumpPollMs };
  // The job's deadline can't allow for the settings of an image.
  const startsMs = checks.map(({ container }) =>
    container ? container.longestStartMs + policy.minHealthyNs / nsPerMs : 0,
  );
  const deadlineMs = beganMs + Math.max(policy.deadlineNs / nsPerMs, ...startsMs);
  if (policy.run === 'once' || (policy.run && !lasting.some(({ phase }) => phase === 'main'))) {
    const reason = `Task did not complete by healthy_deadline of ${formatDuration(policy.deadlineNs)}`;
    return nowMs >= deadlineMs ? { kind: 'unhealthy', reason } : { kind: 'unknown', againAtMs: deadlineMs };
  }
  const up = lasting.every(
    ({ state, isAlive }) => state.State === 'running' && isAlive !== false && !state.PendingPostStarts,
  );
  const passing = checks.every(({ healthySinceMs }) => healthySinceMs !== undefined);
  const sinceMs = [
    ...lasting.map(({ state }) => Date.parse(state.StartedAt)),
    ...checks.map(({ healthySinceMs }) => healthySinceMs ?? 0),
  ];
  const healthyAtMs =
    up && passing ? Math.max(0, ...sinceMs) + policy.minHealthyNs / nsPerMs : Number.POSITIVE_INFINITY;
  if (nowMs >= healthyAtMs && healthyAtMs <= deadlineMs) return { kind: 'healthy' };
  const failure = policy.failure && comingFailure(policy.failure, { tasks: lasting, checks, beganMs });
  if (failure && nowMs >= failure.atMs) return { kind: 'unhealthy', reason: failure.reason };
  if (nowMs < deadlineMs)
    return { kind: 'unknown', againAtMs: Math.min(healthyAtMs, deadlineMs, failure?.atMs ?? Infinity) };
  const hooked = lasting.find(({ state }) => state.State === 'running' && state.PendingPostStarts);
  if (hooked) return { kind: 'unhealthy', reason: `post_start of ${hooked.name} did not finish in time` };
  const late = checks.find((check) => check.container && check.healthySinceMs === undefined)?.container;
  const wait = checks.find((check) => check.wait && check.healthySinceMs === undefined)?.wait;
  const lateTask = lasting.find(({ name }) => name === (late ?? wait)?.task);
  const cause = crashLoopReason(lateTask, nowMs) ?? (late ? failedCheckReason(late) : wait?.reason);
  return { kind: 'unhealthy', reason: cause ?? lateReason(policy, { up, passing }) };
}

function lateReason(policy: HealthPolicy, { up, passing }: { up: boolean; passing: boolean }): string {
  const deadline = `healthy_deadline of ${formatDuration(policy.deadlineNs)}`;
  if (!up) return `Task not running by ${deadline}`;
  if (!passing) return 'Services not healthy by deadline';
  return `Task not running for min_healthy_time of ${formatDuration(policy.minHealthyNs)} by ${deadline}`;
}
