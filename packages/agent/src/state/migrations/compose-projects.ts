// SPDX-License-Identifier: MPL-2.0
// Migrations of Compose projects.

import type { Job } from '@serai/api';
import { isProjectJob, unversionedKey } from '#model';
import { findProject } from '../operations/project/history.ts';
import type { StateReader } from '../reader.ts';
import { jobKey } from '../tables/keys.ts';
import type { Tx } from '../tx.ts';
import { type Migration, rowWrites } from './migration.ts';

/** The CLI of Serai 0.4.0 listed the variables with a value in the first line of a job version's source. */
const variablesComment = /^# Compose variables with a value: (.*)/;

/** Returns the newest job version that a project's stored record accounts for, or -1. */
function recordedVersion(state: StateReader, { Namespace, ID, CreateIndex }: Job): number {
  const stored = state.get('projects', jobKey(Namespace, ID));
  return stored?.JobCreateIndex === CreateIndex ? stored.JobVersion : -1;
}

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
  version: 2,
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
