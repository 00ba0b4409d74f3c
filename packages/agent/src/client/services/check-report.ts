// SPDX-License-Identifier: MPL-2.0
// Decides when a check's state is sent to the servers again. Pure.

import type { ServiceCheckState } from '@serai/api';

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
