// SPDX-License-Identifier: MPL-2.0
// The migrations in the order in which they run.

import { currentSchemaVersion } from '../tables/schema.ts';
import type { Tx } from '../tx.ts';
import { backupHistory } from './backup-history.ts';
import { composeDefaults, projectRecords, startTimes } from './compose-projects.ts';
import { confineNewNamespaces } from './confinement.ts';
import { grantEgressInUse } from './egress-grants.ts';
import { admitServingIngressNodes } from './ingress-nodes.ts';
import { type Migration, schemaVersion } from './migration.ts';
import { oneOffJobs } from './one-off-jobs.ts';
import { keepPortsOpen } from './open-ports.ts';
import { rawExecGrants } from './raw-exec-grants.ts';
import { recipeNames } from './recipe-names.ts';
import { serviceNameClaims } from './service-name-claims.ts';
import { streamedMoves } from './streamed-moves.ts';
import { repositoryErrors, volumeGenerations } from './volume-records.ts';

/** All migrations, in order. */
export const migrations: readonly Migration[] = [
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
  rawExecGrants,
];

/** Runs all migrations in one transaction, on a state that is about to be restored. */
export function migrate(tx: Tx): void {
  for (const migration of migrations) for (const write of migration.pending(tx)) write(tx);
}

/** Records that all servers know the current schema, and makes the changes that wait for that. `release` is this version of Serai. */
export function raiseSchemaVersion(tx: Tx, release: string): void {
  if (schemaVersion(tx) >= currentSchemaVersion) return;
  confineNewNamespaces(tx);
  admitServingIngressNodes(tx);
  keepPortsOpen(tx);
  grantEgressInUse(tx);
  tx.put('schema', { Version: currentSchemaVersion, Release: release });
}
