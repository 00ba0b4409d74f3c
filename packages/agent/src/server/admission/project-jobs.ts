// SPDX-License-Identifier: MPL-2.0
// What applies when the job of a Compose project is changed directly, as by `job run` or the CLI of an earlier release.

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
  projectVariablePath,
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
  type Tx,
  touchProjectVariable,
  visibleKeys,
} from '#state';

/**
 * Makes a submitted job read the values that its submitter saw in the project's variable. Serai 0.4.0's CLI adds an item
 * with a suffix for each value of its files that differs. If that value is not new, the edit in the cluster is kept.
 */
export function withProjectValues(state: StateReader, job: Job): Job {
  const project = isComposeJob(job) ? findProject(state, job.Namespace, job.ID) : undefined;
  if (!project) return job;
  const visible = visibleKeys(state, project);
  const current = state.job(job.Namespace, job.ID);
  const ofFiles = new Map(project.FileKeys);
  const bound = bindingsOf(current);
  const set = clusterKeys(project);
  return withBindings(job, (given) => {
    const name = unversionedKey(given);
    const key = visible.get(given) ?? given;
    return [ofFiles.get(name), bound.get(name)].includes(key) ? (set.get(name) ?? key) : key;
  });
}

/** Removes the items that Serai 0.4.0's CLI has added for a job that is now registered. Returns warnings for those it doesn't get. */
export function dropAddedItems(
  tx: Tx,
  { submitted, job }: { readonly submitted: Job; readonly job: Job },
): string[] {
  const project = findProject(tx, job.Namespace, job.ID);
  if (!project) return [];
  const given = bindingsOf(submitted);
  const bound = bindingsOf(job);
  const added = project.Edits.filter(
    ([name]) => !given.has(name) && given.get(unversionedKey(name)) === name,
  );
  if (added.length === 0) return [];
  // A new value in the files replaces an edit that was never rolled out.
  const supplied = new Set(
    added.flatMap(([name, key]) => (bound.get(unversionedKey(name)) === key ? unversionedKey(name) : [])),
  );
  tx.put('projects', {
    ...project,
    Edits: project.Edits.filter((each) => !added.includes(each) && !supplied.has(each[0])),
  });
  touchProjectVariable(tx, job);
  return added.flatMap(([name, key]) =>
    bound.get(unversionedKey(name)) === key ? [] : keptEditWarning(job, unversionedKey(name)),
  );
}

/** Says that a release has not applied the files' value of an item. */
export const keptEditWarning = (
  { Namespace, ID }: Job,
  name: string,
  envNames: readonly string[] = [],
): string =>
  envNames.length > 0
    ? `${envNames.join(', ')} keeps the value that was set in the cluster: update .env, or discard that value with "serai compose env unset -namespace=${Namespace} -p ${ID} ${envNames.join(' ')}"`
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
    state.allocsByJob(current.Namespace, current.ID).filter(({ TaskGroup }) => !spares(TaskGroup)),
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

/** @throws AppError `conflict` if a job, as the CLI of Serai 0.4.0 converts it, takes a service off its data */
export function checkKeepsVolumes(state: StateReader, next: Job): void {
  const current = state.job(next.Namespace, next.ID);
  const moves =
    current && isProjectJob(current) && isComposeJob(next) ? leftVolumeWarnings(current, next) : [];
  if (moves.length > 0)
    throw new AppError('conflict', `${moves.join('; ')}: release the project with the current Serai CLI`);
}
