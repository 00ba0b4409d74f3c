// SPDX-License-Identifier: MPL-2.0
// The attention issue for a job whose health checks fail.

import { rememberedFailures } from '#state';
import { currentlyFailingChecksOf, failingChecksOf } from '../failing-checks.ts';
import { truncateMessage } from './failures.ts';
import type { Issue } from './issue.ts';
import { type JobView, jobIssueSubject } from './job-view.ts';

/** How long a deployment may leave a service without a passing instance before that is reported, in milliseconds. */
const startGraceMs = 30_000;
/** How long a check must fail before a notification is sent, in milliseconds. Restarts and reloads cause shorter gaps. */
const checkAlertDelayMs = 30_000;
/** An instance flaps while all its remembered failures are at most this old, in milliseconds. */
const flappingWindowMs = 300_000;

/**
 * Reports a job's running allocations that fail a health check, with the check that has failed for longest. Those that
 * a deployment still waits for count only if no allocation of their group passes.
 */
export function failingCheckIssue({ state, job, live }: JobView): Issue | undefined {
  const running = live.filter(({ ClientStatus }) => ClientStatus === 'running');
  const servingGroups = new Set(
    running
      .filter((alloc) => currentlyFailingChecksOf(state, alloc).length === 0)
      .map(({ TaskGroup }) => TaskGroup),
  );
  const failing = running.flatMap((alloc) =>
    (servingGroups.has(alloc.TaskGroup) ? failingChecksOf : currentlyFailingChecksOf)(state, alloc).map(
      ({ service, check }) => ({
        alloc,
        service,
        check,
        sinceMs: Date.parse(check.Since ?? '') || alloc.ModifyTime / 1e6,
      }),
    ),
  );
  const [first] = failing.toSorted((a, b) => a.sinceMs - b.sinceMs);
  if (!first) return undefined;
  const { alloc, service, check, sinceMs } = first;
  const count = new Set(failing.map((each) => each.alloc.ID)).size;
  const isDown = !servingGroups.has(alloc.TaskGroup);
  const isStarting = running.every((each) => failingChecksOf(state, each).length === 0);
  return {
    ...jobIssueSubject(job),
    kind: 'check-failing',
    severity: isDown ? 'high' : 'medium',
    what: `${count === 1 ? '1 allocation' : `${count} allocations`} of ${job.ID} ${count === 1 ? 'fails' : 'fail'} a health check`,
    why: `check ${check.Name} of service ${service}: ${truncateMessage(check.Output.trim() || 'critical')}`,
    next: "read the check's output and the task's logs",
    command: `serai alloc checks ${alloc.ID.slice(0, 8)}`,
    sinceMs,
    ...(isStarting ? { fromMs: sinceMs + startGraceMs } : {}),
    notifyFromMs: sinceMs + checkAlertDelayMs,
    count,
  };
}

/** Reports a job whose health checks keep failing and recovering, although no single failure lasts long enough. */
export function flappingCheckIssues({ state, job, live }: JobView): Issue[] {
  const flapping = live.flatMap((alloc) =>
    state.servicesByAlloc(alloc.ID).flatMap(({ ID, ServiceName: service }) => {
      const sinceMs = state.get('serviceChecks', ID)?.FailuresMs?.at(-rememberedFailures);
      return sinceMs === undefined ? [] : [{ alloc, service, sinceMs }];
    }),
  );
  const [latest] = flapping.toSorted((a, b) => b.sinceMs - a.sinceMs);
  if (!latest) return [];
  const { alloc, service, sinceMs } = latest;
  const unsteady = new Set(
    flapping.filter((each) => each.sinceMs > sinceMs - flappingWindowMs).map((each) => each.alloc),
  );
  const hasSteady = live.some((each) => each.TaskGroup === alloc.TaskGroup && !unsteady.has(each));
  return [
    {
      ...jobIssueSubject(job),
      kind: 'check-flapping',
      severity: hasSteady ? 'medium' : 'high',
      what: `A health check of ${job.ID} keeps failing and recovering`,
      why: `an instance of service ${service} was taken out of traffic ${rememberedFailures} times within ${flappingWindowMs / 60_000} minutes`,
      next: "read the task's logs, and check whether the check's timeout is too short",
      command: `serai alloc checks ${alloc.ID.slice(0, 8)}`,
      sinceMs,
      goneMs: sinceMs + flappingWindowMs,
    },
  ];
}
