// SPDX-License-Identifier: MPL-2.0
// What applies when the job of a Compose project is changed directly, as by `job run` or the CLI of an earlier release.

import type { Job } from '@serai/api';
import { AppError } from '#base';
import {
  findTaskGroup,
  groupRelease,
  isProjectJob,
  projectLock,
  projectVariablePath,
  runningMigration,
} from '#model';
import {
  currentRelease,
  deploymentOfVersion,
  findProject,
  isTerminalDeployment,
  openOperations,
  type StateReader,
} from '#state';

/** Says that a release has not applied the files' value of an item. */
export const keptEditWarning = (
  { Namespace, ID }: Job,
  name: string,
  envNames: readonly string[] = [],
): string =>
  envNames.length > 0
    ? `${envNames.join(', ')} keeps the value that was set in the cluster: update your files, or discard that value with "serai compose env unset -namespace=${Namespace} -p ${ID} ${envNames.join(' ')}"`
    : `${name} keeps the value that was set in the cluster, which differs from the files. To reset it: serai var patch -out=none -namespace=${Namespace} ${projectVariablePath(ID)} ${name}=VALUE`;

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
    `the project "${current.ID}" is running the migration "${name}"${release?.By ? ` for ${release.By}` : ''}, which this change would interrupt: try again when it has ended${command ? `, or interrupt it with "${command}"` : ''}. The current "serai compose up" and "down" wait for it`,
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
