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
  runningMigration,
  unversionedKey,
  withBindings,
} from '#model';
import {
  currentRelease,
  findProject,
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
  const overridden = new Map(currentRelease(project)?.Inputs.Overridden);
  return withBindings(job, (given) => {
    const [name, key] = [unversionedKey(given), visible.get(given)];
    return key !== undefined && key === overridden.get(name) ? visible.get(name) : key;
  });
}

/** Removes the items that Serai 0.4.0's CLI has added for a job that is now registered. Returns warnings for those it doesn't get. */
export function dropAddedItems(
  tx: Tx,
  { submitted, job }: { readonly submitted: Job; readonly job: Job },
): string[] {
  const project = findProject(tx, job.Namespace, job.ID);
  if (!project) return [];
  const [given, bound] = [bindingsOf(submitted), bindingsOf(job)];
  const added = project.Edits.filter(
    ([name]) => !given.has(name) && given.get(unversionedKey(name)) === name,
  );
  if (added.length === 0) return [];
  tx.put('projects', { ...project, Edits: project.Edits.filter((each) => !added.includes(each)) });
  touchProjectVariable(tx, job);
  return added.flatMap(([name, key]) =>
    bound.get(unversionedKey(name)) === key ? [] : keptEditNote(unversionedKey(name)),
  );
}

/** Says that a release has not applied the files' value of an item. */
export const keptEditNote = (name: string): string =>
  `${name} keeps the value that was set in the cluster, which differs from the files`;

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
  const by = currentRelease(findProject(state, current.Namespace, current.ID))?.By;
  throw new AppError(
    'conflict',
    `the project "${current.ID}" is running the migration "${name}"${by ? ` for ${by}` : ''}, which this change would interrupt: try again when it has ended. The current "serai compose up" waits for it`,
  );
}
