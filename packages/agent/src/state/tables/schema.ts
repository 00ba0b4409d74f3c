// SPDX-License-Identifier: MPL-2.0
// The schema version of the stored rows. Migrations (../migrations) lead from each version to the next.

import { AppError } from '#base';

/** The schema version that this release writes. */
export const currentSchemaVersion = 2;
/** The schema version of a state that stores none. */
export const firstSchemaVersion = 1;

/** The key of the only row of the table `schema`. */
export const schemaKey = 'version';

/** Records that all migrations up to a schema version have run, and that no server writes an older form. */
export interface SchemaRow {
  readonly Version: number;
  /** The version of Serai that raised it. */
  readonly Release: string;
}

/** @throws AppError `invalid` if a newer release has migrated the state, since this one would misread it */
export function checkSchema({ Version, Release }: SchemaRow): void {
  if (Version <= currentSchemaVersion) return;
  throw new AppError(
    'invalid',
    `the state was written by Serai ${Release} and has schema version ${Version}, but this release reads only up to ${currentSchemaVersion}. ` +
      `Nothing was changed. Install Serai ${Release} or later, or restore a snapshot from before that upgrade`,
  );
}
