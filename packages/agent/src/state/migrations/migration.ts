// SPDX-License-Identifier: MPL-2.0
// What a migration is, and how one changes the rows of a table or the stored versions of jobs.

import type { Job } from '@serai/api';
import type { StateReader } from '../reader.ts';
import { definitionOf } from '../tables/definitions.ts';
import { jobVersionKey } from '../tables/keys.ts';
import { jobVersionOf, type TableName, type TableRows } from '../tables/rows.ts';
import { firstSchemaVersion, schemaKey } from '../tables/schema.ts';
import type { Tx } from '../tx.ts';

/** Returns the schema version of a state. */
export const schemaVersion = (state: StateReader): number =>
  state.get('schema', schemaKey)?.Version ?? firstSchemaVersion;

/** One write of a migration. It changes a few rows, leaves the state valid, and does nothing if it is repeated. */
export type MigrationWrite = (tx: Tx) => void;

/**
 * Converts one old form of stored data. The previous release must be able to read the result, because its servers still
 * run, and may lead again.
 */
export interface Migration {
  readonly name: string;
  /** Returns the writes that remain, in order. A new leader calls it again, so it looks only at the state. */
  pending(state: StateReader): MigrationWrite[];
}

/** Returns a write for each row of a table that `isOld` selects. */
export function rowWrites<N extends TableName>(
  state: StateReader,
  table: N,
  isOld: (row: TableRows[N]) => boolean,
  convert: (tx: Tx, row: TableRows[N]) => void,
): MigrationWrite[] {
  const keys = [...state.list(table).filter(isOld)].map((row) => definitionOf(table).key(row));
  return keys.map((key) => (tx) => {
    const row = tx.get(table, key);
    if (row && isOld(row)) convert(tx, row);
  });
}

/**
 * Returns the writes that convert jobs in place. Versions and indexes stay the same, so no task restarts and no client
 * is updated.
 */
export function jobWrites(
  state: StateReader,
  isOld: (job: Job) => boolean,
  convert: (job: Job) => Job,
): MigrationWrite[] {
  const versions = rowWrites(
    state,
    'jobVersions',
    (row) => isOld(row.Job),
    (tx, row) => tx.put('jobVersions', jobVersionOf(convert(row.Job), { stable: row.Stable, tag: row.Tag })),
  );
  const jobs = rowWrites(state, 'jobs', isOld, (tx, job) => tx.put('jobs', convert(job)));
  // An allocation is stored with a reference to its job version, which each server resolves when it reads that row.
  const allocs = rowWrites(
    state,
    'allocs',
    (alloc) => alloc.Job !== null && isOld(alloc.Job),
    (tx, alloc) => {
      const version = alloc.Job && tx.get('jobVersions', jobVersionKey(alloc.Job));
      if (version) tx.put('allocs', { ...alloc, Job: version.Job });
    },
  );
  return [...versions, ...jobs, ...allocs];
}
