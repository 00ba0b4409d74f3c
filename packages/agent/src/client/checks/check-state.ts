// SPDX-License-Identifier: MPL-2.0
// From what a check found to the state it is in: thresholds, health, restarts. Pure.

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
 * pending ──first result──▶ passing ⇄ warning ⇄ critical
 *
 * A result changes the state once it came often enough in a row.
 */
export type CheckKind = 'pending' | CheckStatus;

export interface CheckState {
  readonly kind: CheckKind;
  /** since when the state counts as healthy, Unix milliseconds; undefined: it does not */
  readonly healthySinceMs: number | undefined;
  readonly streak: Streak;
  /** states in a row that ask for a restart */
  readonly unhealthy: number;
}

type Thresholds = Pick<
  ServiceCheck,
  'SuccessBeforePassing' | 'FailuresBeforeCritical' | 'OnUpdate' | 'InitialStatus'
>;

export function initialState(check: Thresholds, nowMs: number): CheckState {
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

export function nextState(
  state: CheckState,
  outcome: Pick<CheckOutcome, 'status'>,
  { check, nowMs }: { readonly check: Thresholds; readonly nowMs: number },
): CheckState {
  // `failures_before_warning` does not apply to the checks that a client runs.
  const rules = { thresholds: { ...check, FailuresBeforeWarning: 0 }, conventions: nomadConventions };
  const { streak, status: kind = state.kind } = applyThresholds(state.streak, outcome.status, rules);
  const healthySinceMs = countsAsHealthy(kind, check) ? (state.healthySinceMs ?? nowMs) : undefined;
  return { ...state, kind, streak, healthySinceMs };
}

/** Deployments wait for this; `on_update = "ignore"` is asked before (see `isAwaited`). */
function countsAsHealthy(kind: CheckKind, { OnUpdate }: Pick<ServiceCheck, 'OnUpdate'>): boolean {
  return kind === 'passing' || (kind === 'warning' && OnUpdate === 'ignore_warnings');
}

/** Does the health of an allocation depend on it? */
export function isAwaited({ OnUpdate }: Pick<ServiceCheck, 'OnUpdate'>): boolean {
  return OnUpdate !== 'ignore';
}

export interface RestartQuestion {
  readonly check: Pick<ServiceCheck, 'CheckRestart'>;
  /** when the task started last; undefined: it does not run at the moment */
  readonly taskStartedMs: number | undefined;
  readonly nowMs: number;
}

/** The state with its restarts counted, and whether the task must start again now. */
export function askRestart(
  state: CheckState,
  { check, taskStartedMs, nowMs }: RestartQuestion,
): { readonly state: CheckState; readonly restart: boolean } {
  const policy = check.CheckRestart;
  if (!policy || policy.Limit <= 0) return { state, restart: false };
  const bad = state.kind === 'critical' || (state.kind === 'warning' && !policy.IgnoreWarnings);
  // A task that just started may take its time; one that does not run is being started anyway.
  const inGrace = taskStartedMs === undefined || nowMs < taskStartedMs + policy.Grace / 1e6;
  if (!bad || inGrace) return { state: { ...state, unhealthy: 0 }, restart: false };
  const unhealthy = state.unhealthy + 1;
  if (unhealthy < policy.Limit) return { state: { ...state, unhealthy }, restart: false };
  return { state: { ...state, unhealthy: 0 }, restart: true };
}
