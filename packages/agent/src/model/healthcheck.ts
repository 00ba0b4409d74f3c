// SPDX-License-Identifier: MPL-2.0
// Which tasks have a health check with Docker's rules, and what a job says about it. Pure.

import {
  type Allocation,
  type Input,
  type Job,
  minute,
  type ServiceCheck,
  type ServiceCheckState,
  second,
  type Task,
  type TaskState,
} from '@serai/api';
import { crashHistory, isCrashLoop } from './crash-series.ts';
import { records } from './drivers/request-values.ts';

/** How long a new instance of a Compose service must run to count as healthy, unless its file sets a time. */
export const composeHealthyNs = 3 * second;
/** How long such an instance may take to become healthy, besides the times that its file allows. */
export const composeStartNs = 5 * minute;
/** Compose's default `stop_grace_period`, twice a task's default `kill_timeout`. */
export const composeStopNs = 10 * second;
/** The type of the task event that names the ports for which a new instance without a health check waits. */
export const portWaitEventType = 'Waiting for port';
/** Maximum number of times that a new task may crash during an update of a Compose project. Then the release fails. */
const maxStartRestarts = 8;

/** Whether a task has crashed too often for its Compose release to succeed. */
export const keepsCrashing = (state: TaskState): boolean =>
  isCrashLoop(crashHistory(state), { minCrashes: maxStartRestarts + 1 });

/** Whether a job was converted from a Compose file, by any release. */
export const isComposeJob = (job: Pick<Input<Job>, 'Meta'> | null | undefined): boolean =>
  job?.Meta?.['compose_project'] !== undefined;

/** Whether a task's script check, or else its image's `HEALTHCHECK`, decides its health by Docker's rules. */
export const hasDockerHealth = (job: Job | null | undefined, task: Task): boolean =>
  task.Driver === 'docker' && (Boolean(task.Healthcheck) || isComposeJob(job));

/** Whether a check can stand for a container's health check: a script without any setting that only Nomad's rules have. */
export const isPlainScriptCheck = (check: ServiceCheck): boolean =>
  check.Type === 'script' &&
  !check.CheckRestart?.Limit &&
  !check.InitialStatus &&
  !check.SuccessBeforePassing &&
  !check.FailuresBeforeCritical &&
  !check.OnUpdate.startsWith('ignore');

/** Whether an allocation was placed for the job version that it runs, rather than updated to it in place. */
export const isPlacedForVersion = ({ CreateIndex, Job }: Allocation): boolean =>
  Job !== null && CreateIndex > Job.JobModifyIndex;

/** Returns the verdicts on an allocation's containers. Its services show them too, but it may have none. */
export const containerChecksOf = (alloc: Allocation | undefined): ServiceCheckState[] =>
  Object.values(alloc?.TaskStates ?? {}).flatMap(({ Healthcheck }) => Healthcheck ?? []);

/** Whether a container may write to a volume or a path of its node, so that interrupting it could damage data. */
export function writesData({ VolumeMounts, Config }: Task): boolean {
  const binds = [Config?.['volumes'] ?? []].flat();
  return (
    (VolumeMounts ?? []).some(({ ReadOnly }) => !ReadOnly) ||
    binds.some((bind) => !/[:,]ro(,|$)/.test(String(bind))) ||
    records(Config?.['mount']).some((mount) => mount['type'] !== 'tmpfs' && mount['readonly'] !== true)
  );
}
