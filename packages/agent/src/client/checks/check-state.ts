// SPDX-License-Identifier: MPL-2.0
// The state machine of a health check: thresholds, health and restarts. Pure.

import type { ServiceCheck } from '@serai/api';
import {
  applyThresholds,
  type CheckOutcome,
  type CheckStatus,
  initialStreak,
  nomadConventions,
  type Streak,
} from '#checks';

/**
 * The status of a health check.
 *
 * pending ──first result──▶ passing ⇄ warning ⇄ critical
 *
 * The status changes after enough consecutive identical results.
 */
export type CheckKind = 'pending' | CheckStatus;

/** A health check's status, with the counters for its thresholds and restarts. */
export interface CheckState {
  readonly kind: CheckKind;
  /** Since when it has counted as healthy, in Unix milliseconds. Undefined while it does not. */
  readonly healthySinceMs: number | undefined;
  readonly streak: Streak;
  /** Consecutive unhealthy results that count toward `check_restart`. */
  readonly unhealthy: number;
}

type Thresholds = Pick<
  ServiceCheck,
  'SuccessBeforePassing' | 'FailuresBeforeCritical' | 'OnUpdate' | 'InitialStatus'
>;

/** Returns a health check's state before its first result. */
export function initialCheckState(check: Thresholds, nowMs: number): CheckState {
  const kind = initialKind(check.InitialStatus);
  return {
    kind,
    healthySinceMs: countsAsHealthy(kind, check) ? nowMs : undefined,
    streak: initialStreak(check, nomadConventions),
    unhealthy: 0,
  };
}

function initialKind(status: string): CheckKind {
  return status === 'passing' || status === 'warning' || status === 'critical' ? status : 'pending';
}

/** Returns a health check's state after a result, applying its thresholds. */
export function nextCheckState(
  state: CheckState,
  outcome: Pick<CheckOutcome, 'status'>,
  { check, nowMs }: { readonly check: Thresholds; readonly nowMs: number },
): CheckState {
  const rules = { thresholds: check, conventions: nomadConventions };
  const { streak, status: kind = state.kind } = applyThresholds(state.streak, outcome.status, rules);
  const healthySinceMs = countsAsHealthy(kind, check) ? (state.healthySinceMs ?? nowMs) : undefined;
  return { ...state, kind, streak, healthySinceMs };
}

/** Whether a status satisfies a deployment. Checks with `on_update = "ignore"` are filtered out earlier. */
function countsAsHealthy(kind: CheckKind, { OnUpdate }: Pick<ServiceCheck, 'OnUpdate'>): boolean {
  return kind === 'passing' || (kind === 'warning' && OnUpdate === 'ignore_warnings');
}

/**
 * Whether a service health check counts toward its allocation's deployment health, which it does unless its `on_update`
 * is "ignore".
 */
export function isAwaited({ OnUpdate }: Pick<ServiceCheck, 'OnUpdate'>): boolean {
  return OnUpdate !== 'ignore';
}

/**
 * The `check_restart` settings, task start time and current time that decide whether a failing health check restarts
 * its task.
 */
export interface CheckRestartInput {
  readonly check: Pick<ServiceCheck, 'CheckRestart'>;
  /** When the task last started. Undefined while it is not running. */
  readonly taskStartedMs: number | undefined;
  readonly nowMs: number;
}

/** Applies `check_restart`: returns the updated state, and whether the task must be restarted now. */
export function evaluateCheckRestart(
  state: CheckState,
  { check, taskStartedMs, nowMs }: CheckRestartInput,
): { readonly state: CheckState; readonly restart: boolean } {
  const policy = check.CheckRestart;
  if (!policy || policy.Limit <= 0) return { state, restart: false };
  const bad = state.kind === 'critical' || (state.kind === 'warning' && !policy.IgnoreWarnings);
  // A task that just started has a grace period, and one that is not running will be started anyway.
  const inGrace = taskStartedMs === undefined || nowMs < taskStartedMs + policy.Grace / 1e6;
  if (!bad || inGrace) return { state: { ...state, unhealthy: 0 }, restart: false };
  const unhealthy = state.unhealthy + 1;
  if (unhealthy < policy.Limit) return { state: { ...state, unhealthy }, restart: false };
  return { state: { ...state, unhealthy: 0 }, restart: true };
}
