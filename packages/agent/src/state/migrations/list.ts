// SPDX-License-Identifier: MPL-2.0
// The migrations in the order in which they run, and the schema version that says which of them a state still needs.

import type { StateReader } from '../reader.ts';
import { currentSchemaVersion, firstSchemaVersion, schemaKey } from '../tables/schema.ts';
import type { Tx } from '../tx.ts';
import { backupHistory } from './backup-history.ts';
import { composeDefaults, projectRecords, startTimes } from './compose-projects.ts';
import type { Migration } from './migration.ts';
import { oneOffJobs } from './one-off-jobs.ts';
import { recipeNames } from './recipe-names.ts';
import { serviceNameClaims } from './service-name-claims.ts';
import { streamedMoves } from './streamed-moves.ts';
import { repositoryErrors, volumeGenerations } from './volume-records.ts';

const migrations: readonly Migration[] = [
  volumeGenerations,
  repositoryErrors,
  backupHistory,
  streamedMoves,
  serviceNameClaims,
  oneOffJobs,
  composeDefaults,
  startTimes,
  projectRecords,
  recipeNames,
];

/** Returns the schema version of a state. */
export const schemaVersion = (state: StateReader): number =>
  state.get('schema', schemaKey)?.Version ?? firstSchemaVersion;

/** Returns the migrations whose old forms a state may have. */
export const migrationsFor = (state: StateReader): Migration[] =>
  migrations.filter(({ version }) => version > schemaVersion(state));

/** Runs all migrations in one transaction, on a state that is about to be restored. */
export function migrate(tx: Tx): void {
  for (const migration of migrationsFor(tx)) for (const write of migration.pending(tx)) write(tx);
}

/** Records that the state has the current schema, which ends its migrations. `release` is this version of Serai. */
export function raiseSchemaVersion(tx: Tx, release: string): void {
  if (schemaVersion(tx) < currentSchemaVersion)
    tx.put('schema', { Version: currentSchemaVersion, Release: release });
}
