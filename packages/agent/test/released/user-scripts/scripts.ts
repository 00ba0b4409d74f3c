// SPDX-License-Identifier: MPL-2.0
// The shell scripts of users in scripts/, and the outcomes that the last release gave them.
//
// A script starts in a directory with compose.yaml, with a namespace of its own and a host name in $SITE. It prints what
// it observes in lines that start with "result: ", which must not depend on timing.
// Scripts named drain-* and offboard-* get a management token, and the others a deploy token.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { lastRelease } from '../old-program.ts';

export interface UserScript {
  readonly name: string;
  readonly path: string;
}

/** A script's results, followed by its exit code, as in `['released', 'exit 0']`. */
export type Outcome = readonly string[];

const directory = join(import.meta.dirname, 'scripts');

export const userScripts: readonly UserScript[] = readdirSync(directory)
  .sort()
  .map((file) => ({ name: basename(file, '.sh'), path: join(directory, file) }));

export const outcomesPath: string = join(import.meta.dirname, '..', lastRelease, 'user-scripts.json');

/** Returns the outcomes with the last release's CLI and agents, by script. */
export function recordedOutcomes(): Record<string, Outcome> {
  return existsSync(outcomesPath) ? JSON.parse(readFileSync(outcomesPath, 'utf8')) : {};
}
