// SPDX-License-Identifier: MPL-2.0
// Deployments: progress of a rolling update.

import type {
  AllocDeploymentStatus,
  Deployment,
  DeploymentState,
  DeploymentStatusUpdate,
  Evaluation,
  Job,
} from '@serai/api';
import { AppError, counted, rejected500 } from '#base';
import { isPromotable } from '#model';
import type { StateReader } from '../reader.ts';
import type { Tx } from '../tx.ts';
import { AllocWriter } from './alloc/alloc-writer.ts';
import { withRestartedDeadline } from './deployment-counts.ts';
import { isTerminalDeployment, upsertDeployment } from './deployment-row.ts';
import { upsertEvals } from './evaluation.ts';
import { upsertJob } from './job/job.ts';
import { setStable } from './job/job-version.ts';
import { updateProject } from './project/project.ts';
import { mayBecomeStable } from './project/scope.ts';

function changeable(tx: Tx, id: string): Deployment {
  const deployment = tx.deployment(id);
  if (!deployment) throw new AppError('not-found', `deployment "${id}" not found`);
  if (isTerminalDeployment(deployment)) {
    throw new AppError('conflict', `deployment "${id}" has terminal status "${deployment.Status}"`);
  }
  return deployment;
}

/** Updates a deployment's status. A successful deployment marks its job version as stable. */
export function writeDeploymentStatus(tx: Tx, update: DeploymentStatusUpdate): void {
  const deployment = changeable(tx, update.DeploymentID);
  tx.put('deployments', {
    ...deployment,
    Status: update.Status,
    StatusDescription: update.StatusDescription,
    ModifyIndex: tx.index,
  });
  const { Namespace: namespace, JobID: jobId, JobVersion: version } = deployment;
  const job = update.Status === 'successful' ? tx.jobVersion(namespace, jobId, version) : undefined;
  if (job && mayBecomeStable(tx, job)) setStable(tx, { namespace, jobId, version }, true);
  updateProject(tx, { Namespace: namespace, ID: jobId });
}

/** A job and evaluations to write in the same commit as a deployment update. */
interface DeploymentFollowUp {
  /** The job version that an auto-revert rolls back to. */
  readonly job?: Job;
  readonly evals?: readonly Evaluation[];
}

/** Updates a deployment's status and writes the accompanying job and evaluations. */
export function updateDeploymentStatus(
  tx: Tx,
  update: DeploymentFollowUp & { readonly update: DeploymentStatusUpdate },
): void {
  writeDeploymentStatus(tx, update.update);
  followUp(tx, update);
}

function followUp(tx: Tx, { job, evals }: DeploymentFollowUp): void {
  if (job) upsertJob(tx, { job });
  if (evals) upsertEvals(tx, evals);
}

/** The allocations of a deployment to mark as healthy or unhealthy. */
interface AllocHealth extends DeploymentFollowUp {
  readonly deploymentId: string;
  readonly healthy: readonly string[];
  readonly unhealthy: readonly string[];
  /** RFC 3339 */
  readonly timestamp: string;
  readonly nowNs: number;
  readonly update?: DeploymentStatusUpdate;
}

/** Sets the deployment health of allocations, on behalf of an operator or the deployment watcher. */
export function updateDeploymentAllocHealth(tx: Tx, health: AllocHealth): void {
  changeable(tx, health.deploymentId);
  const writer = new AllocWriter(tx, health.nowNs);
  for (const [ids, healthy] of [
    [health.healthy, true],
    [health.unhealthy, false],
  ] as const) {
    for (const id of ids) setHealth(tx, writer, { id, healthy, health });
  }
  writer.finish();
  if (health.update) writeDeploymentStatus(tx, health.update);
  followUp(tx, health);
}

function setHealth(
  tx: Tx,
  writer: AllocWriter,
  { id, healthy, health }: { id: string; healthy: boolean; health: AllocHealth },
): void {
  const alloc = tx.alloc(id);
  if (!alloc) throw new AppError('not-found', `unknown alloc "${id}"`);
  if (alloc.DeploymentID !== health.deploymentId) {
    throw new AppError('invalid', `alloc "${id}" not part of deployment "${health.deploymentId}"`);
  }
  const status: AllocDeploymentStatus = {
    Canary: alloc.DeploymentStatus?.Canary ?? false,
    Healthy: healthy,
    Timestamp: health.timestamp,
    ModifyIndex: tx.index,
  };
  writer.put(alloc, { ...alloc, DeploymentStatus: status }, { byServer: true });
}

/** A request to promote a deployment's canaries. */
interface Promotion {
  readonly deploymentId: string;
  /** undefined: all groups that have canaries */
  readonly groups?: readonly string[];
  readonly evals?: readonly Evaluation[];
  readonly nowNs: number;
}

/** Promotes a deployment's canaries, all of which must be healthy, so that the rollout continues. */
export function promoteDeployment(tx: Tx, promotion: Promotion): void {
  const deployment = changeable(tx, promotion.deploymentId);
  const groups = Object.entries(deployment.TaskGroups ?? {}).filter(
    ([name, state]) =>
      state.DesiredCanaries > 0 && !state.Promoted && (promotion.groups?.includes(name) ?? true),
  );
  const problems = groups.flatMap(([name, state]) => unhealthyCanaries(tx, name, state));
  if (problems.length > 0) {
    const list = problems.map((problem) => `\t* ${problem}`).join('\n');
    throw rejected500(`${counted(problems.length, 'error')} occurred:\n${list}\n\n`, 'conflict');
  }
  const next: Record<string, DeploymentState> = { ...deployment.TaskGroups };
  for (const [name, state] of groups)
    next[name] = withRestartedDeadline({ ...state, Promoted: true }, promotion.nowNs);
  tx.put('deployments', {
    ...deployment,
    TaskGroups: next,
    StatusDescription: allPromoted(next) ? 'Deployment is running' : deployment.StatusDescription,
    ModifyIndex: tx.index,
  });
  clearCanaries(tx, groups, promotion.nowNs);
  if (promotion.evals) upsertEvals(tx, promotion.evals);
}

/** Counts the canaries that could take over from a group's old version now. */
export const healthyCanaries = (state: StateReader, { PlacedCanaries }: DeploymentState): number =>
  (PlacedCanaries ?? [])
    .flatMap((id) => state.alloc(id) ?? [])
    .filter((alloc) => isPromotable(alloc, alloc.Job?.Type)).length;

/** Whether all of a group's canaries are healthy, and a person must promote them. */
export const awaitsPromotion = (state: StateReader, group: DeploymentState): boolean =>
  group.DesiredCanaries > 0 &&
  !group.Promoted &&
  !group.AutoPromote &&
  healthyCanaries(state, group) >= group.DesiredCanaries;

function unhealthyCanaries(tx: Tx, group: string, state: DeploymentState): string[] {
  const healthy = healthyCanaries(tx, state);
  if (healthy >= state.DesiredCanaries) return [];
  return [`Task group "${group}" has ${healthy}/${state.DesiredCanaries} healthy allocations`];
}

function allPromoted(groups: Readonly<Record<string, DeploymentState>>): boolean {
  return Object.values(groups).every((state) => state.DesiredCanaries === 0 || state.Promoted);
}

function clearCanaries(tx: Tx, groups: readonly (readonly [string, DeploymentState])[], nowNs: number): void {
  const writer = new AllocWriter(tx, nowNs);
  for (const [, state] of groups) {
    for (const id of state.PlacedCanaries ?? []) {
      const alloc = tx.alloc(id);
      if (!alloc?.DeploymentStatus?.Canary) continue;
      const status = { ...alloc.DeploymentStatus, Canary: false, ModifyIndex: tx.index };
      writer.put(alloc, { ...alloc, DeploymentStatus: status }, { byServer: true });
    }
  }
  writer.finish();
}

/** Deletes deployments for garbage collection. */
export function deleteDeployments(tx: Tx, ids: readonly string[]): void {
  for (const id of ids) tx.delete('deployments', id);
}

/** Restarts a deployment's progress deadlines, for when it resumes after a pause. */
export function restartDeadlines(tx: Tx, deployment: Deployment, nowNs: number): void {
  const groups = Object.entries(deployment.TaskGroups ?? {});
  const restarted = groups.map(([name, state]) => [name, withRestartedDeadline(state, nowNs)] as const);
  upsertDeployment(tx, { ...deployment, TaskGroups: Object.fromEntries(restarted) });
}
