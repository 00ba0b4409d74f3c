// SPDX-License-Identifier: MPL-2.0
// What the build driver and its callers agree on: the task's `config` block, and the files that they exchange.

import { boolField, type ConfigOf, type TaskConfigSchema } from './config-schema.ts';

const fields = { empty_cache: boolField() };

/** The schema of a build task's `config` block. */
export const buildTaskSchema: TaskConfigSchema<typeof fields> = { driver: 'build', fields };
/** A build task's parsed `config` block. */
export type BuildTaskConfig = ConfigOf<typeof fields>;

/** The files in a build task's `local` directory. `flags` has those of `buildah build`, each ended by a NUL. */
export const buildInputs = { context: 'context', dockerfile: 'Dockerfile', ignore: 'ignore', flags: 'flags' };

/**
 * The directory of a build task that has its image, from when the task writes to its standard output until it is stopped:
 * `config.json`, and the uncompressed layers in `blobs/sha256`.
 */
export const buildOutputDirectory = 'image';

/** The exit code of a build task that failed with content of earlier builds in its cache. */
export const failedOnOldCacheCode = 2;
