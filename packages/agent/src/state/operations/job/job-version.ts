// SPDX-License-Identifier: MPL-2.0
// Job version history. It keeps the newest versions, the newest stable one (for reverts), tagged ones and those that
// allocations refer to.

import type { Job, JobVersionTag } from '@serai/api';
import { rejected500 } from '#base';
import { isSameJob } from '#model';
import { jobVersionKey, jobVersionsPrefix, submissionKey } from '../../tables/keys.ts';
import { type JobVersion, jobVersionOf } from '../../tables/rows.ts';
import type { Tx } from '../../tx.ts';
import { releasedVersions } from '../project/project.ts';

/** Default number of versions kept per job (`job_tracked_versions`). */
export const trackedVersions = 6;

/**
 * Returns the copy of a job in the job version table, which allocations share instead of each storing its own. Stores
 * it first if it is missing, as after a purge.
 */
export function storedVersion(tx: Tx, job: Job): Job {
  const existing = tx.get('jobVersions', jobVersionKey(job));
  if (existing) return existing.Job;
  const row = jobVersionOf(job);
  tx.put('jobVersions', row);
  return row.Job;
}

/**
 * Deletes a job's old versions and their source, except for the newest `tracked` ones, the newest stable one, tagged
 * ones, a Compose project's releases and those that allocations refer to.
 */
export function pruneVersions(tx: Tx, namespace: string, jobId: string, tracked = trackedVersions): void {
  const rows = tx.jobVersionRows(namespace, jobId);
  const current = tx.job(namespace, jobId);
  const kept = keptVersions(current, rows, tracked);
  const released = current ? releasedVersions(tx, current) : [];
  const candidates = rows.filter((row) => !kept.has(row) && !released.includes(row.Job.Version));
  if (candidates.length === 0) return;
  const used = new Set<string>();
  for (const { Job: job } of tx.allocOutlinesIncludingPurged(namespace, jobId))
    if (job) used.add(jobVersionKey(job));
  for (const row of candidates) {
    const key = jobVersionKey(row.Job);
    if (!used.has(key)) tx.delete('jobVersions', key);
  }
}

function keptVersions(job: Job | undefined, rows: readonly JobVersion[], tracked: number): Set<JobVersion> {
  if (!job) return new Set();
  const mine = rows.filter((row) => isSameJob(row.Job, job));
  const kept = new Set(mine.filter((row) => row.Tag !== null));
  // Tagged versions are not counted.
  const own = mine.filter((row) => row.Tag === null);
  for (const row of own.slice(-tracked)) kept.add(row);
  const stable = own.findLast((row) => row.Stable);
  if (stable && !kept.has(stable)) {
    // The oldest makes room for it.
    const oldest = own.at(-tracked);
    if (oldest) kept.delete(oldest);
    kept.add(stable);
  }
  return kept;
}

/**
 * Deletes the stored source text (the submitted job file) of job versions that are no longer in the job's version
 * history.
 */
export function pruneSubmissions(tx: Tx, namespace: string, jobId: string): void {
  const job = tx.job(namespace, jobId);
  for (const submission of tx.jobSubmissions(namespace, jobId)) {
    const version = {
      Namespace: namespace,
      ID: jobId,
      CreateIndex: job?.CreateIndex ?? -1,
      Version: submission.Version,
    };
    if (job && tx.get('jobVersions', jobVersionKey(version))) continue;
    tx.delete('jobSubmissions', submissionKey(namespace, jobId, submission.Version));
  }
}

/** Replaces a job's current version, to which no allocation may refer yet, without creating a new one. */
export function amendVersion(tx: Tx, job: Job): void {
  const row = tx.get('jobVersions', jobVersionKey(job));
  const amended = { ...job, ModifyIndex: tx.index };
  tx.put('jobs', amended);
  tx.put('jobVersions', jobVersionOf(amended, { stable: row?.Stable ?? false, tag: row?.Tag ?? null }));
}

/** Marks a job version as stable or unstable. Returns false if the version does not exist. */
export function setStable(
  tx: Tx,
  version: { readonly namespace: string; readonly jobId: string; readonly version: number },
  stable: boolean,
): boolean {
  const job = tx.job(version.namespace, version.jobId);
  const row = job && ownVersions(tx, job).find(({ Job }) => Job.Version === version.version);
  if (!job || !row) return false;
  if (row.Stable !== stable) tx.put('jobVersions', jobVersionOf(row.Job, { stable, tag: row.Tag }));
  if (job.Version === version.version && job.Stable !== stable) {
    tx.put('jobs', { ...job, Stable: stable, ModifyIndex: tx.index });
  }
  return true;
}

/** Versions of the job that is registered now, oldest first. */
function ownVersions(tx: Tx, job: Job): JobVersion[] {
  const prefix = jobVersionsPrefix(job.Namespace, job.ID, job.CreateIndex);
  return [...tx.list('jobVersions', { prefix })];
}

/** Maximum number of tagged versions of one job. Tagging more fails. */
export const maxTaggedVersions = 100;

/** A request to tag a job version. */
export interface TagVersion {
  readonly namespace: string;
  readonly jobId: string;
  readonly version: number;
  readonly tag: JobVersionTag;
}

/** Tags a job version. A tag name that another version has must be removed there first. */
export function tagVersion(tx: Tx, of: TagVersion): void {
  const { jobId, version, tag } = of;
  const job = taggable(tx, of);
  const rows = ownVersions(tx, job);
  const row = rows.find(({ Job }) => Job.Version === version);
  if (!row) throw rejected500(`job ${JSON.stringify(jobId)} has no version ${version}`, 'not-found');
  if (rows.some((other) => other !== row && other.Tag?.Name === tag.Name)) {
    const name = JSON.stringify(tag.Name);
    throw rejected500(
      `tag ${name} already exists on a different version of job ${JSON.stringify(jobId)}`,
      'conflict',
    );
  }
  if (row.Tag === null && rows.filter((other) => other.Tag).length >= maxTaggedVersions) {
    throw rejected500(
      `job ${JSON.stringify(jobId)} has ${maxTaggedVersions} tagged versions: unset one first`,
      'invalid',
    );
  }
  writeTag(tx, { job, row, tag });
}

/** Removes a tag from a job version, which is then subject to normal pruning. */
export function untagVersion(
  tx: Tx,
  of: {
    readonly namespace: string;
    readonly jobId: string;
    readonly name: string;
    readonly tracked?: number;
  },
): void {
  const job = taggable(tx, of);
  const row = ownVersions(tx, job).find(({ Tag }) => Tag?.Name === of.name);
  if (!row) {
    throw rejected500(
      `tag ${JSON.stringify(of.name)} not found on job ${JSON.stringify(of.jobId)}`,
      'not-found',
    );
  }
  writeTag(tx, { job, row, tag: null });
  pruneVersions(tx, of.namespace, of.jobId, of.tracked);
  pruneSubmissions(tx, of.namespace, of.jobId);
}

function taggable(tx: Tx, of: { readonly namespace: string; readonly jobId: string }): Job {
  const job = tx.job(of.namespace, of.jobId);
  if (job) return job;
  throw rejected500(`job ${JSON.stringify(of.jobId)} not found`, 'not-found');
}

function writeTag(
  tx: Tx,
  of: { readonly job: Job; readonly row: JobVersion; readonly tag: JobVersionTag | null },
): void {
  const { job, row, tag } = of;
  tx.put('jobVersions', jobVersionOf(row.Job, { stable: row.Stable, tag }));
  if (row.Job.Version === job.Version) tx.put('jobs', { ...job, VersionTag: tag, ModifyIndex: tx.index });
}
