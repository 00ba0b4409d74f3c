// SPDX-License-Identifier: MPL-2.0
// The shell scripts of users in scripts/, and the outcomes that released versions gave them.
//
// A script starts in a directory with compose.yaml, with a namespace of its own and a host name in $SITE. It prints what
// it observes in lines that start with "result: ", which must not depend on timing. Two comments have a meaning:
//
//   # Later:          the rest runs in a new shell, and for an upgraded project after the upgrade
//   # Needs VERSION.  earlier releases can't run the script
//
// Scripts named drain-* and offboard-* get a management token, and the others a deploy token.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

export const recordedReleases = ['0.4.0', '0.5.0'] as const;
export type RecordedRelease = (typeof recordedReleases)[number];

export interface UserScript {
  readonly name: string;
  /** The part before "# Later:". It is empty if the script is about a project's first release. */
  readonly setup: string;
  readonly main: string;
  /** The releases that can run it. */
  readonly releases: readonly RecordedRelease[];
}

/** A script's results, followed by its exit code, as in `['released', 'exit 0']`. */
export type Outcome = readonly string[];

const directory = join(import.meta.dirname, 'scripts');

function readScript(file: string): UserScript {
  const text = readFileSync(join(directory, file), 'utf8');
  const later = Math.max(0, text.indexOf('\n# Later:\n'));
  const oldest = recordedReleases.findIndex((release) => text.includes(`\n# Needs ${release}.\n`));

  return {
    name: basename(file, '.sh'),
    setup: text.slice(0, later),
    main: text.slice(later),
    releases: recordedReleases.slice(Math.max(0, oldest)),
  };
}

export const userScripts: readonly UserScript[] = readdirSync(directory).sort().map(readScript);

export const outcomesPath = (release: RecordedRelease): string =>
  join(import.meta.dirname, '..', release, 'user-scripts.json');

/** Returns the outcomes with a release's own CLI and servers, by script. */
export function recordedOutcomes(release: RecordedRelease): Record<string, Outcome> {
  const path = outcomesPath(release);
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : {};
}
