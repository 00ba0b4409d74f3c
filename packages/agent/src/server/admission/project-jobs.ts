// SPDX-License-Identifier: MPL-2.0
// What applies when the job of a Compose project is changed directly, as by `job run` or the web UI.

import type { Job } from '@serai/api';
import { AppError } from '#base';
import {
  bindingsOf,
  findTaskGroup,
  groupRelease,
  isComposeJob,
  isProjectJob,
  leftVolumeWarnings,
  projectLock,
  runningMigration,
  unversionedKey,
  withBindings,
} from '#model';
import {
  clusterKeys,
  currentRelease,
  deploymentOfVersion,
  findProject,
  isTerminalDeployment,
  openOperations,
  type StateReader,
  visibleKeys,
} from '#state';

/** Makes a submitted job read the values that its submitter saw in the project's variable, including the cluster's edits. */
export function withProjectValues(state: StateReader, job: Job): Job {
  const project = isComposeJob(job) ? findProject(state, job.Namespace, job.ID) : undefined;
  if (!project) return job;
  const visible = visibleKeys(state, project);
  const ofFiles = new Map(project.FileKeys);
  const bound = bindingsOf(state.job(job.Namespace, job.ID));
  const set = clusterKeys(project);
  return withBindings(job, (given) => {
    const name = unversionedKey(given);
    const key = visible.get(given) ?? given;
    return [ofFiles.get(name), bound.get(name)].includes(key) ? (set.get(name) ?? key) : key;
  });
}

/** @throws AppError `conflict` if a job takes a service off a volume that only a release gives it */
export function checkKeepsVolumes(state: StateReader, next: Job): void {
  const current = state.job(next.Namespace, next.ID);
  const moves =
    current && isProjectJob(current) && isComposeJob(next) ? leftVolumeWarnings(current, next) : [];
  if (moves.length > 0)
    throw new AppError('conflict', `${moves.join('; ')}: release the project with "compose up"`);
}

/** @throws AppError `conflict` if a project's migration is running, unless `next` lets that run go on */
export function checkMigrationSurvives(state: StateReader, current: Job | undefined, next?: Job): void {
  if (!current || !isProjectJob(current)) return;
  const spares = (name: string): boolean => {
    const { RunID, HasRun } = groupRelease(next, name) ?? {};
    return (
      RunID === groupRelease(current, name)?.RunID && !HasRun && Boolean(findTaskGroup(next, name)?.Count)
    );
  };
  const name = runningMigration(
    state
      .activeAllocsIncludingPurged(current.Namespace, current.ID)
      .filter(({ TaskGroup }) => !spares(TaskGroup)),
  );
  if (name === undefined) return;
  const release = currentRelease(findProject(state, current.Namespace, current.ID));
  const command = cancelCommand(state, current);
  throw new AppError(
    'conflict',
    `the project "${current.ID}" is running the migration "${name}"${release?.By ? ` for ${release.By}` : ''}, which this change would interrupt: try again when it has ended${command ? `, or interrupt it with "${command}"` : ''}. "compose up" and "down" wait for it`,
  );
}

/** Like `checkMigrationSurvives`, for a stop. A migration that has outlasted its release has no other way to end. */
export function checkMayStop(state: StateReader, job: Job): void {
  if (isProjectJob(job) && cancelCommand(state, job)) checkMigrationSurvives(state, job);
}

/** Returns the command that ends the rollout of a project's job, if one is under way. */
function cancelCommand(state: StateReader, job: Job): string | undefined {
  const scope = ` -namespace ${job.Namespace}`;
  const [operation] = openOperations(state, projectLock(job));
  // In its first step, it only waits for someone else's deployment.
  if (operation?.Cancelable && operation.Position > 0)
    return `serai operation cancel${scope} ${operation.ID.slice(0, 8)}`;
  const deployment = deploymentOfVersion(state, job);
  return deployment && !isTerminalDeployment(deployment)
    ? `serai deployment fail${scope} ${deployment.ID.slice(0, 8)}`
    : undefined;
}
