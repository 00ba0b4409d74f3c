// SPDX-License-Identifier: MPL-2.0
// Combines what a job and an image say about a container's health check. Pure.

import type { Job, ServiceCheck, Task, TaskGroup, TaskHealthcheck } from '@serai/api';
import type { DockerHealthRules } from '#checks';
import { impliedCheckAllowanceNs, records, runsOnce } from '#model';

/** Shortest interval in milliseconds at which a container is probed, whatever its job or image asks for. */
const shortestIntervalMs = 1_000;
/** Longest interval or timeout in milliseconds. A timer cannot wait much longer. */
const longestWaitMs = 20 * 24 * 3_600_000;

/** What a job says about a container's health check. */
export interface HealthcheckSettings {
  /** Empty for the image's. */
  readonly command: readonly string[];
  readonly timing: Partial<TaskHealthcheck>;
  /** Stands in for `start_period` and `retries` in a job that has only their sum. */
  readonly allowanceMs: number;
}

/** Returns the settings of a task with Docker's rules and this script check, or undefined if it is not checked. */
export function healthcheckSettings(
  { job, group, task }: { readonly job: Job; readonly group: TaskGroup; readonly task: Task },
  check: ServiceCheck | undefined,
): HealthcheckSettings | undefined {
  const isDisabled = records(task.Config?.['healthchecks']).some((block) => block['disable'] === true);
  // A migration or a one-off command often has the image of a server, whose check it can't pass.
  if (!check && (isDisabled || runsOnce(group) || job.Type.endsWith('batch'))) return undefined;
  return {
    command: check ? [check.Command, ...(check.Args ?? [])] : [],
    timing: task.Healthcheck ?? (check ? { Interval: check.Interval, Timeout: check.Timeout } : {}),
    allowanceMs: impliedCheckAllowanceNs(job, group, task) / 1e6,
  };
}

/** Takes each value from the job, or else from the image, or else Docker's default. */
export function healthcheckRules(
  { timing, allowanceMs }: HealthcheckSettings,
  image: Partial<TaskHealthcheck>,
): DockerHealthRules {
  const given = (field: keyof TaskHealthcheck): number => Math.max(0, timing[field] || image[field] || 0);
  const waitMs = (field: keyof TaskHealthcheck, defaultMs: number): number =>
    Math.min(longestWaitMs, Math.max(shortestIntervalMs, given(field) / 1e6 || defaultMs));
  const intervalMs = waitMs('Interval', 30_000);
  const retries = given('Retries') || 3;
  // The allowance may have been either setting, so the rules are as patient as both would be.
  return {
    intervalMs,
    timeoutMs: waitMs('Timeout', 30_000),
    startPeriodMs: given('StartPeriod') / 1e6 + Math.min(allowanceMs, retries * intervalMs),
    startIntervalMs: waitMs('StartInterval', 5_000),
    retries: Math.max(retries, Math.ceil(allowanceMs / intervalMs)),
  };
}
