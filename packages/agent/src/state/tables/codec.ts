// SPDX-License-Identifier: MPL-2.0
// Encodes rows as JSON bytes for the engine, and decodes them. An allocation stores the (create index, version) of its
// job instead of the job, so that jobs are not duplicated on disk or in memory.

import type { Allocation, Job } from '@serai/api';
import { AppError } from '#base';
import { encodeAlloc, unpackAlloc } from './alloc-codec.ts';
import { jobVersionKey } from './keys.ts';
import { isTableName, type JobVersion, jobVersionOf, type TableName, type TableRows } from './rows.ts';

const separator = '/';

/** Key of the stored row that holds the index at which each table last changed. */
export const tableIndexesKey = 'meta/tables';

/** Returns the key under which the storage engine holds a row of the cluster state: `<table>/<primary key>`. */
export function storedKey(table: TableName, key: string): string {
  return table + separator + key;
}

/**
 * Splits a storage engine key into the cluster state table and the primary key. Returns undefined if this release has
 * no such table.
 */
export function parseStoredKey(stored: string): { table: TableName; key: string } | undefined {
  const at = stored.indexOf(separator);
  const table = stored.slice(0, at);
  return at > 0 && isTableName(table) ? { table, key: stored.slice(at + 1) } : undefined;
}

/** Encodes a value as UTF-8 JSON bytes. */
export function encodeJson(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value), 'utf8');
}

/**
 * Serializes a row of a cluster state table for the storage engine. @param jobText serializes a job, and may cache it
 * for rows of one write that share it
 */
export function encodeRow<N extends TableName>(
  table: N,
  row: TableRows[N],
  jobText: (job: Job) => string = JSON.stringify,
): Uint8Array {
  if (table === 'allocs') return encodeAlloc(row as Allocation);
  if (table === 'jobs') return Buffer.from(jobText(row as Job), 'utf8');
  if (table === 'jobVersions') {
    const { Job, Stable, Tag } = row as JobVersion;
    const rest = JSON.stringify({ Stable, ...(Tag ? { Tag } : {}) });
    return Buffer.from(`{"Job":${jobText(Job)},${rest.slice(1)}`, 'utf8');
  }
  return encodeJson(row);
}

/**
 * Returns a function that serializes a job to JSON and caches the last result, so that consecutive cluster state rows
 * that share a job serialize it only once.
 */
export function cachingJobSerializer(): (job: Job) => string {
  let last: Job | undefined;
  let text = '';
  return (job) => {
    if (job !== last) text = JSON.stringify(job);
    last = job;
    return text;
  };
}

/** Finds the job version that a stored allocation refers to, by its primary key. */
export type FindJobVersion = (key: string) => JobVersion | undefined;

/**
 * Deserializes a row of a cluster state table from the storage engine. `find` looks up the job version that an
 * allocation refers to.
 */
export function decodeRow<N extends TableName>(
  table: N,
  value: Uint8Array,
  find: FindJobVersion,
): TableRows[N] {
  if (table === 'allocs') return linkAlloc(decodeAlloc(value), find) as TableRows[N];
  const parsed = parseJson(table, value);
  if (table === 'jobVersions') {
    const { Job: job, Stable, Tag } = parsed as Pick<JobVersion, 'Job' | 'Stable'> & Partial<JobVersion>;
    return jobVersionOf(job, { stable: Stable, tag: Tag ?? null }) as TableRows[N];
  }
  return parsed as TableRows[N];
}

/**
 * Deserializes an allocation from the storage engine. Its `Job` is only a reference to a job version, which the caller
 * must still resolve (`referencedJob`).
 */
export function decodeAlloc(value: Uint8Array): Allocation {
  return unpackAlloc(parseJson('allocs', value));
}

/** Parses the JSON bytes of a stored state row. `what` names its table in the error. */
export function parseJson(what: string, value: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('utf8'));
  } catch (error) {
    throw new AppError('internal', `a stored row of "${what}" is not valid JSON: restore a snapshot`, {
      cause: error,
    });
  }
}

/** Replaces a decoded allocation's job reference with the stored job version. */
function linkAlloc(alloc: Allocation, find: FindJobVersion): Allocation {
  // The row was just parsed and is not shared yet, so mutating it saves a copy.
  return alloc.Job ? Object.assign(alloc, { Job: referencedJob(alloc, alloc.Job, find) }) : alloc;
}

/**
 * Returns the job version that a stored allocation refers to.
 * @throws AppError `internal` if it is not stored
 */
export function referencedJob(
  alloc: Pick<Allocation, 'ID' | 'Namespace' | 'JobID'>,
  { CreateIndex, Version }: Pick<Job, 'CreateIndex' | 'Version'>,
  find: FindJobVersion,
): Job {
  const found = find(jobVersionKey({ Namespace: alloc.Namespace, ID: alloc.JobID, CreateIndex, Version }));
  if (found) return found.Job;
  throw new AppError(
    'internal',
    `allocation "${alloc.ID}" refers to version ${Version} of job "${alloc.JobID}", which is not stored: restore a snapshot`,
  );
}
