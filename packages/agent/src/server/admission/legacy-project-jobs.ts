// SPDX-License-Identifier: MPL-2.0
// Adapts the job of a Compose project that is registered directly, as the CLI of Serai 0.4.0 does.

import type { Job } from '@serai/api';
import { AppError } from '#base';
import {
  bindingsOf,
  isComposeJob,
  isProjectJob,
  leftVolumeWarnings,
  unversionedKey,
  withBindings,
} from '#model';
import {
  clusterKeys,
  findProject,
  type StateReader,
  type Tx,
  touchProjectVariable,
  visibleKeys,
} from '#state';
import { keptEditWarning } from './project-jobs.ts';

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

/** @throws AppError `conflict` if a job, as the CLI of Serai 0.4.0 converts it, takes a service off its data */
export function checkKeepsVolumes(state: StateReader, next: Job): void {
  const current = state.job(next.Namespace, next.ID);
  const moves =
    current && isProjectJob(current) && isComposeJob(next) ? leftVolumeWarnings(current, next) : [];
  if (moves.length > 0)
    throw new AppError('conflict', `${moves.join('; ')}: release the project with the current Serai CLI`);
}
