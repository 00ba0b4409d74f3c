// SPDX-License-Identifier: MPL-2.0
// Reads from the state how far a version of a project's job has been rolled out.

import type { Allocation, AllocMetric, Deployment, Job, TaskGroup, TaskState } from '@serai/api';
import { allRoutesOfJob } from '#ingress';
import {
  composeCommand,
  errorExitCode,
  groupRelease,
  groupsToPull,
  hasFinished,
  isClientTerminal,
  isServerTerminal,
  isSkippedGroup,
  keepsCrashing,
  portWaitEventType,
  runsOnce,
  unseededEventType,
} from '#model';
import {
  deploymentOfVersion,
  findProject,
  ingressSettingsRow,
  isNodeAlive,
  isTerminalDeployment,
  releaseFailure,
  type StateReader,
} from '#state';
import { dumpFailure, undoneLoad } from '../backup/dump-waits.ts';
import { ingressNodeDenial } from '../cluster/ingress-admission.ts';
import { withFailureCause } from '../deployments/failure-cause.ts';
import {
  awaitsScheduler,
  failedRetry,
  finalFailure,
  schedulerFailureText,
} from '../evals/scheduling-status.ts';
import { hasRunningTask, mayStillRun } from '../nodes/lost-allocs.ts';

import { awaitsVolume } from './volume-conflicts.ts';

/** What a `blocked` rollout awaits: a node with capacity, its dump, the return of its earlier data, or the scheduler. */
type Obstacle = 'node' | 'dump' | 'return' | 'retry';

export type RolloutStatus =
  | { readonly kind: 'running' | 'done' }
  | { readonly kind: 'blocked'; readonly reason: string; readonly awaits: Obstacle }
  | { readonly kind: 'failed' | 'superseded'; readonly reason: string };

/** Whether an allocation was told to stop, and still holds its volumes, ports and capacity. */
export const isStopping = (alloc: Allocation): boolean => isServerTerminal(alloc) && !isClientTerminal(alloc);

/** Returns the groups of a job that wait to be placed, with the reasons. */
export const placementFailures = (state: StateReader, { Namespace, ID }: Job): [string, AllocMetric][] =>
  state
    .evalsByJob(Namespace, ID)
    .flatMap(({ Status, FailedTGAllocs }) =>
      Status === 'blocked' ? Object.entries(FailedTGAllocs ?? {}) : [],
    );

/** Returns the status of a job version. A deployment that succeeded before `sinceIndex` proves nothing about it now. */
export function rolloutStatus(state: StateReader, job: Job, sinceIndex = 0): RolloutStatus {
  // A restored database dump has failed to load, so its volume returns to the earlier data.
  const undone = sinceIndex > 0 && !job.Stop && undoneLoad(state, job, sinceIndex);
  if (undone) return { kind: 'blocked', awaits: 'return', reason: undone };

  const deployment = deploymentOfVersion(state, job);
  if (deployment?.Status === 'failed')
    return {
      kind: 'failed',
      reason: releaseFailure(findProject(state, job.Namespace, job.ID), deployment),
    };
  if (job.Stop || (deployment?.Status === 'successful' && deployment.ModifyIndex > sinceIndex))
    return { kind: 'done' };

  const current = state.job(job.Namespace, job.ID);
  if (current?.JobModifyIndex !== job.JobModifyIndex)
    return {
      kind: 'superseded',
      reason: `its job was ${current?.Stop === false ? 'changed' : 'stopped'} by another command`,
    };
  const evals = state.evalsByJob(job.Namespace, job.ID);
  const retry = failedRetry(evals, sinceIndex);
  if (retry) return { kind: 'blocked', awaits: 'retry', reason: schedulerFailureText(retry) };
  if (awaitsScheduler(evals)) return { kind: 'running' };

  const isDeployed = ({ TaskGroup }: Allocation): boolean => !isSkippedGroup(job, TaskGroup);
  const freesCapacity = (): boolean =>
    state.activeAllocsIncludingPurged(job.Namespace, job.ID).filter(isDeployed).some(isStopping);
  const waiting = placementFailures(state, job).filter(([name]) => !isSkippedGroup(job, name));
  const unplaced = waiting.flatMap(([name, { WaitingFor }]) =>
    WaitingFor || awaitsVolume(state, job, name) ? [] : name,
  );
  const names = [...new Set(unplaced)].join(', ');
  if (unplaced.length > 0 && !freesCapacity())
    return { kind: 'blocked', awaits: 'node', reason: `no node can run ${names} now` };

  if (waiting.length > 0 || (deployment && !isTerminalDeployment(deployment))) {
    // No deadline runs for a task that awaits its dump.
    const reason = dumpFailure(state, job, sinceIndex);
    return reason === undefined ? { kind: 'running' } : { kind: 'blocked', awaits: 'dump', reason };
  }

  const failure = finalFailure(evals, Math.max(sinceIndex, job.JobModifyIndex));
  if (failure) return { kind: 'failed', reason: schedulerFailureText(failure) };

  const ofVersion = state
    .allocsByJob(job.Namespace, job.ID)
    .filter((each) => isDeployed(each) && each.Job?.Version === job.Version);
  return statusOfAllocs(ofVersion.filter((each) => !isServerTerminal(each) && !each.NextAllocation));
}

/** Derives a rollout's status from its allocations, for a change that has no deployment. */
function statusOfAllocs(allocs: readonly Allocation[]): RolloutStatus {
  const failed = allocs.find(
    ({ ClientStatus, TaskStates }) =>
      ClientStatus === 'failed' ||
      (ClientStatus === 'pending' && Object.values(TaskStates ?? {}).some(keepsCrashing)),
  );
  if (failed)
    return { kind: 'failed', reason: withFailureCause(`${failed.TaskGroup} does not start`, failed) };
  return { kind: allocs.some(({ ClientStatus }) => ClientStatus === 'pending') ? 'running' : 'done' };
}

/** Returns a line for each step that a service has reached in a job version. Services that keep their tasks have none. */
export function rolloutLines(state: StateReader, job: Job): string[] {
  const allocs = Map.groupBy(state.allocsByJob(job.Namespace, job.ID), ({ TaskGroup: name }) => name);
  const deployment = deploymentOfVersion(state, job);
  return [
    ...groupsToPull(job).map(({ Name }) => `${Name}: pulling its image`),
    ...(job.TaskGroups ?? []).flatMap((group) =>
      [...progressMessages(group, job, deployment, allocs.get(group.Name) ?? [])].map(
        (step) => `${group.Name}: ${step}`,
      ),
    ),
  ];
}

const isSoleVolumeWriter = ({ Count, Volumes }: TaskGroup): boolean =>
  Count === 1 && Object.values(Volumes ?? {}).some(({ ReadOnly }) => !ReadOnly);

function* progressMessages(
  group: TaskGroup,
  job: Job,
  deployment: Deployment | undefined,
  allocs: readonly Allocation[],
): Generator<string> {
  for (const error of Object.values(groupRelease(job, group.Name)?.PullErrors ?? {}))
    yield `keeps its current image. ${error}`;
  const started = allocs.filter(
    (each) => each.CreateIndex > job.JobModifyIndex && each.Job?.Version === job.Version,
  );
  if (started.length === 0 || isSkippedGroup(job, group.Name)) return;

  const { RestartsAfter, RecreateVersion } = groupRelease(job, group.Name) ?? {};
  if (RestartsAfter && RecreateVersion === job.Version)
    yield `restarts after ${RestartsAfter.join(', ')}, since its "depends_on" has "restart: true"`;
  const stopsFirst =
    !group.Update?.Surge && started.some(({ PreviousAllocation }) => PreviousAllocation !== '');
  if (runsOnce(group)) yield 'running';
  else yield stopsFirst ? 'restarting, with the old instance stopped first' : 'starting';
  if (stopsFirst && !runsOnce(group) && !group.Update?.Handover && isSoleVolumeWriter(group))
    yield 'is down meanwhile, since it writes to a volume. If two instances can share that (a database cannot), set "deploy.update_config.order: start-first"';

  for (const [name, task] of started.flatMap(({ TaskStates }) => Object.entries(TaskStates ?? {}))) {
    for (const { Type, Message } of task.Events ?? [])
      if (Type === unseededEventType || Type === portWaitEventType) yield Message;
    yield* failingCheckLines(group, name, task);
    const code = errorExitCode(task);
    if (code !== undefined) yield `exited with code ${code}: see "${composeCommand(job, `logs ${name}`)}"`;
  }

  const counts = deployment?.TaskGroups?.[group.Name];
  if (started.every(hasFinished)) yield 'completed';
  else if (counts && !runsOnce(group) && counts.HealthyAllocs >= counts.DesiredTotal) yield 'healthy';
}

/** Whether an allocation may still use its volumes and ports. */
export const isActive = (alloc: Allocation): boolean =>
  !isClientTerminal(alloc) || (alloc.ClientStatus !== 'lost' && hasRunningTask(alloc));

/** Describes the nodes that went down while they ran tasks. The servers count those tasks as stopped. */
export function lostTaskWarnings(state: Pick<StateReader, 'node'>, allocs: readonly Allocation[]): string[] {
  const lost = allocs.filter((alloc) => mayStillRun(state, alloc));
  return [...new Set(lost.map(({ NodeName }) => NodeName))].map(
    (node) =>
      `Node ${node} went down while it ran this project. Its containers may keep running until its agent reconnects, so don't start anything else on their data before then.`,
  );
}

/** Describes the ingress nodes that did not learn of a rollout. Without its agent, an ingress keeps its last routes. */
export function staleIngressWarnings(state: StateReader, job: Job, sinceIndex: number): string[] {
  const isStopped = (alloc: Allocation): boolean =>
    isServerTerminal(alloc) && alloc.AllocModifyIndex >= sinceIndex;
  if (allRoutesOfJob(job, ingressSettingsRow(state).Settings).length === 0) return [];
  if (!state.allocsByJob(job.Namespace, job.ID).some(isStopped)) return [];
  return state
    .byIndex('nodes', 'ingress', 'yes')
    .filter((node) => !isNodeAlive(node) && !ingressNodeDenial(state, node))
    .map(
      ({ Name }) =>
        `Ingress node ${Name} is down. If it still receives requests, it sends them to the old instances until its agent reconnects.`,
    );
}

/** Returns a line with the output of a task's check, if its container is unhealthy. */
function failingCheckLines({ Tasks }: TaskGroup, name: string, { Healthcheck }: TaskState): string[] {
  if (Healthcheck?.Status !== 'critical' || Healthcheck.Pending) return [];

  const hasOwn = Tasks?.find(({ Name }) => Name === name)?.Services?.some(({ Checks }) => Checks?.length);
  const check = hasOwn
    ? 'its health check'
    : `its image's HEALTHCHECK ("healthcheck: { disable: true }" turns it off)`;
  return [`has not passed ${check}: "${Healthcheck.Output.replace(/[\p{Cc}\s]+/gu, ' ')}"`];
}
