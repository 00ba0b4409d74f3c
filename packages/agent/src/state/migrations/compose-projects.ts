// SPDX-License-Identifier: MPL-2.0
// Migrations of Compose projects.

import type { Job } from '@serai/api';
import {
  containerChecksOf,
  groupRelease,
  isProjectJob,
  unversionedKey,
  withoutComposeDefaults,
} from '#model';
import { findProject, storedProject } from '../operations/project/history.ts';
import type { StateReader } from '../reader.ts';
import { jobKey } from '../tables/keys.ts';
import type { Tx } from '../tx.ts';
import { jobWrites, type Migration, rowWrites } from './migration.ts';

/** The CLI of Serai 0.4.0 listed the variables with a value in the first line of a job version's source. */
const variablesComment = /^# Compose variables with a value: (.*)/;

/** Returns the newest job version that a project's stored record accounts for, or -1. */
const recordedVersion = (state: StateReader, job: Job): number => storedProject(state, job)?.JobVersion ?? -1;

/** Stores a project's record. Each release that it lacked gets the variables last listed in a job file's first comment. */
function storeRecord(tx: Tx, job: Job): void {
  const project = findProject(tx, job.Namespace, job.ID);
  if (!project) return;
  let listed: string[] | undefined;
  const Releases = project.Releases.map((release) => {
    if (release.JobVersion <= recordedVersion(tx, job)) return release;
    const source = tx.jobSubmission(job.Namespace, job.ID, release.JobVersion)?.Source ?? '';
    listed = variablesComment.exec(source)?.[1]?.split(' ') ?? listed;
    return listed ? { ...release, Inputs: { ...release.Inputs, Variables: listed } } : release;
  });
  tx.put('projects', { ...project, Releases });
}

const isVersioned = ([name]: readonly [string, string]): boolean => name !== unversionedKey(name);

/**
 * Stores the records that a leader of Serai 0.4.0 did not keep, and deletes those whose job it purged. Also drops the
 * items that its CLI added for a release that failed.
 */
export const projectRecords: Migration = {
  name: 'project records',
  pending: (state) => [
    ...rowWrites(
      state,
      'projects',
      (row) => row.Edits.some(isVersioned),
      (tx, row) => tx.put('projects', { ...row, Edits: row.Edits.filter((edit) => !isVersioned(edit)) }),
    ),
    ...rowWrites(
      state,
      'projects',
      (row) => !isProjectJob(state.job(row.Namespace, row.ID)),
      (tx, row) => tx.delete('projects', jobKey(row.Namespace, row.ID)),
    ),
    ...rowWrites(
      state,
      'jobs',
      (job) => isProjectJob(job) && recordedVersion(state, job) !== job.Version,
      storeRecord,
    ),
  ],
};

/** Matches the line of a converted job file in which the CLI of Serai 0.6.0 selects defaults. */
const defaultsLine = /^ +compose_defaults += "0\.[45]\.0"\n/m;

const selectsDefaults = (job: Job): boolean => withoutComposeDefaults(job) !== job;

/** Removes the Compose defaults of Serai 0.6.0 from jobs. Metadata that one job version kept would restart its tasks. */
export const composeDefaults: Migration = {
  name: 'Compose defaults',
  pending: (state) => [
    ...jobWrites(state, selectsDefaults, withoutComposeDefaults),
    ...rowWrites(
      state,
      'releaseDrafts',
      (row) => selectsDefaults(row.Job),
      (tx, row) => {
        const Options = { ...row.Options, Source: row.Options.Source?.replace(defaultsLine, '') ?? '' };
        tx.put('releaseDrafts', { ...row, Job: withoutComposeDefaults(row.Job), Options });
      },
    ),
    ...rowWrites(
      state,
      'jobSubmissions',
      (row) => defaultsLine.test(row.Source) && isProjectJob(state.job(row.Namespace, row.JobID)),
      (tx, row) => tx.put('jobSubmissions', { ...row, Source: row.Source.replace(defaultsLine, '') }),
    ),
  ],
};

const lacksStartTimes = (job: Job): boolean =>
  isProjectJob(job) &&
  Boolean(job.Release && job.TaskGroups?.some(({ Name }) => groupRelease(job, Name)?.StartsInTime == null));

/** Fills in `StartsInTime`: whether each service last became healthy within the time that its check allows. */
function withStartTimes(state: StateReader, job: Job): Job {
  if (!job.Release) return job;
  const healthy = state
    .allocsByJob(job.Namespace, job.ID)
    .filter((alloc) => alloc.DeploymentStatus?.Healthy && containerChecksOf(alloc).length > 0);
  const Groups = { ...job.Release.Groups };
  for (const { Name } of job.TaskGroups ?? []) {
    // Serai 0.5.0, which set `ChecksImages`, let no late instance become healthy. Of other projects, nothing is known.
    const inferred = job.Release.ChecksImages === true && healthy.some(({ TaskGroup }) => TaskGroup === Name);
    Groups[Name] = { ...Groups[Name], StartsInTime: Groups[Name]?.StartsInTime ?? inferred };
  }
  return { ...job, Release: { ...job.Release, Groups } };
}

/** Stores `StartsInTime` for each service. */
export const startTimes: Migration = {
  name: 'start times of Compose services',
  pending: (state) => jobWrites(state, lacksStartTimes, (job) => withStartTimes(state, job)),
};
