// SPDX-License-Identifier: MPL-2.0
// Healthy: all tasks that should be up have been up, and all checks have passed, for min_healthy_time. Pure.

import { type Allocation, formatDuration, type Job, type TaskGroup } from '@serai/api';
import type { CheckHealth } from '../checks/check-runner.ts';
import type { HookedTask } from './alloc-hook.ts';

const nsPerMs = 1_000_000;

export interface HealthPolicy {
  readonly minHealthyNs: number;
  readonly deadlineNs: number;
  /** `health_check = "checks"` */
  readonly useChecks: boolean;
}

/** Returns the rules for judging an allocation's health, or undefined if its health is not needed. */
export function healthPolicyOf(alloc: Allocation, job: Job, group: TaskGroup): HealthPolicy | undefined {
  const known = alloc.DeploymentStatus?.Healthy;
  if (job.Type !== 'service' || (known !== null && known !== undefined)) return undefined;
  const strategy = alloc.DeploymentID !== '' ? group.Update : group.Migrate;
  if (!strategy || strategy.HealthCheck === 'manual') return undefined;
  return {
    minHealthyNs: strategy.MinHealthyTime,
    deadlineNs: strategy.HealthyDeadline,
    useChecks: strategy.HealthCheck === 'checks',
  };
}

export type HealthVerdict =
  | { readonly kind: 'healthy' }
  | { readonly kind: 'unhealthy'; readonly reason: string }
  /** ask again then, or when a task changes */
  | { readonly kind: 'unknown'; readonly againAtMs: number };

export interface HealthInput {
  readonly policy: HealthPolicy;
  readonly tasks: readonly Pick<HookedTask, 'name' | 'phase' | 'sidecar' | 'state'>[];
  /** those to wait for */
  readonly checks: readonly CheckHealth[];
  readonly nowMs: number;
  /** since when health is watched */
  readonly beganMs: number;
}

export function healthVerdict({ policy, tasks, checks, nowMs, beganMs }: HealthInput): HealthVerdict {
  const failed = tasks.find(({ state }) => state.Failed);
  if (failed) return { kind: 'unhealthy', reason: 'Unhealthy because of failed task' };
  const lasting = tasks.filter(isLasting);
  const ended = lasting.find(({ state }) => state.State === 'dead');
  if (ended) return { kind: 'unhealthy', reason: 'Unhealthy because of dead task' };
  const deadlineMs = beganMs + policy.deadlineNs / nsPerMs;
  const up = lasting.every(({ state }) => state.State === 'running');
  const passing = checks.every(({ healthySinceMs }) => healthySinceMs !== undefined);
  const sinceMs = [
    ...lasting.map(({ state }) => Date.parse(state.StartedAt)),
    ...checks.map(({ healthySinceMs }) => healthySinceMs ?? 0),
  ];
  const healthyAtMs =
    up && passing ? Math.max(0, ...sinceMs) + policy.minHealthyNs / nsPerMs : Number.POSITIVE_INFINITY;
  if (nowMs >= healthyAtMs && healthyAtMs <= deadlineMs) return { kind: 'healthy' };
  if (nowMs >= deadlineMs) return { kind: 'unhealthy', reason: lateReason(policy, { up, passing }) };
  return { kind: 'unknown', againAtMs: Math.min(healthyAtMs, deadlineMs) };
}

function lateReason(policy: HealthPolicy, { up, passing }: { up: boolean; passing: boolean }): string {
  const deadline = `healthy_deadline of ${formatDuration(policy.deadlineNs)}`;
  if (!up) return `Task not running by ${deadline}`;
  if (!passing) return 'Services not healthy by deadline';
  return `Task not running for min_healthy_time of ${formatDuration(policy.minHealthyNs)} by ${deadline}`;
}

/** One-shot tasks before, after and at the end are not expected to stay. */
function isLasting({ phase, sidecar }: Pick<HookedTask, 'phase' | 'sidecar'>): boolean {
  return phase === 'main' || (phase !== 'poststop' && sidecar);
}
