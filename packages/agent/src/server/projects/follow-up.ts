// SPDX-License-Identifier: MPL-2.0
// Starts the operations that a project needs although no command has asked for them: the rollout of an edit that its
// job does not have, and the rollback of a failed job that was registered directly and must stop first.

import type { TaskSet } from '#base';
import { projectLock } from '#model';
import {
  currentRelease,
  deploymentOfVersion,
  findProject,
  isTerminalDeployment,
  openOperations,
  type ProjectRow,
  pendingEdits,
  type RowChange,
  type StateReader,
  type Tx,
} from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { rollbackTarget } from '../deployments/deployment-steps.ts';
import { startOperation } from '../operations/start.ts';
import { onProject } from './context.ts';
import { canRollOutEdits, startEdits } from './environment.ts';
import { rollbackKind } from './rollback.ts';

type Start = (tx: Tx, stamp: Stamp) => void;

/**
 * Returns a function that starts the rollback or rollout of edits that an idle project needs, at most once per job
 * version.
 */
function followUpOf(state: StateReader, project: ProjectRow, nowMs: number): Start | undefined {
  const { Namespace, ID } = project;
  const release = currentRelease(project);
  const failedWithoutOperation = release?.Status === 'failed' && release.OperationID === '';
  if (project.FollowedUp === project.JobVersion || (project.Edits.length === 0 && !failedWithoutOperation))
    return undefined;

  const job = state.job(Namespace, ID);
  if (job?.Version !== project.JobVersion || !canRollOutEdits(state, job)) return undefined;
  if (openOperations(state, projectLock(job)).length > 0) return undefined;
  const deployment = deploymentOfVersion(state, job);
  if (deployment && !isTerminalDeployment(deployment)) return undefined;

  if (failedWithoutOperation && deployment && rollbackTarget(state, { job, deployment, nowMs }).mustStop) {
    const args = { Namespace, ID, Release: 0 };
    return (tx, stamp) =>
      startOperation(tx, { ...onProject(tx, job, 'rollback'), kind: rollbackKind, args, by: null }, stamp);
  }

  const Edits = pendingEdits(project, job);
  return Edits.length > 0 ? (tx, stamp) => startEdits(tx, { Namespace, ID, Edits }, '', stamp) : undefined;
}

/** Starts the rollbacks and rollouts of edits that projects need. The leader calls it once elected, and after each commit. */
export function followUpProjects(context: CoreContext, tasks: TaskSet, changes?: readonly RowChange[]): void {
  if (changes?.every(({ table }) => !['projects', 'operations', 'deployments'].includes(table))) return;
  const state = context.store.snapshot();
  const nowMs = context.clock.nowMs();
  for (const listed of state.list('projects')) {
    if (!followUpOf(state, listed, nowMs)) continue;
    tasks.run('project follow-up', async () => {
      const stamp = stampFor(context);
      await context.writes.write('follow up project', (tx) => {
        const project = findProject(tx, listed.Namespace, listed.ID);
        const start = project && followUpOf(tx, project, nowMs);
        if (!project || !start) return;
        tx.put('projects', { ...project, FollowedUp: project.JobVersion });
        start(tx, stamp());
      });
    });
  }
}
