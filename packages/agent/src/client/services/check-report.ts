// SPDX-License-Identifier: MPL-2.0
// Decides when a check's state is sent to the servers again. Pure.

import type { ServiceCheckState } from '@serai/api';
import { isAwaited } from '../checks/check-state.ts';
import type { PlannedCheck } from '../checks/planned-check.ts';

/** Minimum time in milliseconds after a check's status was reported before a change of only its output is. */
const firstOutputUpdateMs = 10_000;

/** The state of a service's health check as its client last sent it to the servers, and when, in Unix milliseconds. */
export interface CheckReport {
  readonly state: ServiceCheckState;
  readonly atMs: number;
}

/**
 * Returns what to report of a health check whose status has not changed. A failing check's new output is sent at
 * doubling intervals, because output can change with every run and each report is a replicated write.
 */
export function withCurrentCheckOutput(last: CheckReport, Output: string, nowMs: number): CheckReport {
  const { state, atMs } = last;
  if (state.Status === 'passing' || state.Output === Output) return last;
  const waitMs = Math.max(firstOutputUpdateMs, atMs - Date.parse(state.Since ?? '') || 0);
  return nowMs - atMs < waitMs ? last : { state: { ...state, Output }, atMs: nowMs };
}

/** What a running check knows about its service. */
interface RunningCheck {
  readonly status: string;
  readonly isPending: boolean;
  readonly isStarting?: boolean;
  readonly result: { readonly Output: string };
}

/** Returns what to report of a check, given what was reported last. One that does not run yet is pending. */
export function nextCheckReport(
  { id, check }: PlannedCheck,
  running: RunningCheck | undefined,
  { last, nowMs }: { readonly last: CheckReport | undefined; readonly nowMs: number },
): CheckReport {
  const state: ServiceCheckState = {
    ID: `_nomad-check-${id}`,
    Name: check.Name,
    Type: check.Type,
    Status: running?.status ?? 'critical',
    Output: running?.result.Output ?? '',
    Since: new Date(nowMs).toISOString(),
    ...((running?.isPending ?? true) && { Pending: true }),
    ...(running?.isStarting && { Starting: true }),
    ...(!isAwaited(check) && { Readiness: true }),
  };
  const isSame = (['Status', 'Pending', 'Starting'] as const).every((key) => last?.state[key] === state[key]);
  return last && isSame ? withCurrentCheckOutput(last, state.Output, nowMs) : { state, atMs: nowMs };
}
