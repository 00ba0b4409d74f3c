// SPDX-License-Identifier: MPL-2.0
// The combinations of project and CLI in which user scripts run against today's servers, and what each must give. Pure.

import { isDeepStrictEqual } from 'node:util';
import type { Outcome, RecordedRelease, UserScript } from './scripts.ts';

export interface Cell {
  /** The release whose servers the project was created on. */
  readonly from: RecordedRelease | 'current';
  readonly cli: RecordedRelease | 'current';
  /** What selects the Compose defaults of 0.4.0: the cluster's setting, or SERAI_COMPOSE_DEFAULTS. */
  readonly olderDefaults?: 'setting' | 'variable';
  /** The releases whose recorded outcomes apply. */
  readonly like: readonly RecordedRelease[];
}

/** The cells, each named PROJECT/CLI. A new project with the defaults of 0.4.0 is named after what selects them. */
export const cells = {
  'new/current': { from: 'current', cli: 'current', like: ['0.5.0'] },
  'new/0.4.0': { from: 'current', cli: '0.4.0', like: ['0.4.0'] },
  'new/0.5.0': { from: 'current', cli: '0.5.0', like: ['0.5.0'] },
  'setting/current': { from: 'current', cli: 'current', like: ['0.4.0'], olderDefaults: 'setting' },
  'setting/0.4.0': { from: 'current', cli: '0.4.0', like: ['0.4.0'], olderDefaults: 'setting' },
  'variable/current': { from: 'current', cli: 'current', like: ['0.4.0'], olderDefaults: 'variable' },
  '0.4.0/current': { from: '0.4.0', cli: 'current', like: ['0.4.0'] },
  '0.4.0/0.4.0': { from: '0.4.0', cli: '0.4.0', like: ['0.4.0'] },
  '0.5.0/current': { from: '0.5.0', cli: 'current', like: ['0.5.0'] },
  '0.5.0/0.5.0': { from: '0.5.0', cli: '0.5.0', like: ['0.5.0'] },
} as const;

export type CellName = keyof typeof cells;

/** An outcome that is known to differ from a release's recording. */
export interface Difference {
  readonly script: string;
  readonly release: RecordedRelease;
  readonly cells: readonly CellName[];
  readonly today: Outcome;
  readonly reason: string;
}

/** Returns the releases that a script is compared with in a cell. Without any, it does not run there. */
export function comparedReleases(script: UserScript, name: CellName): RecordedRelease[] {
  const { from, like }: Cell = cells[name];
  if (from !== 'current' && script.setup === '') return [];
  return like.filter((release) => script.releases.includes(release));
}

/** Returns what is wrong with an outcome, given the recorded one and the one that is listed as a known difference. */
export function faultOf(outcome: Outcome, recorded: Outcome, listed?: Outcome): string | undefined {
  if (listed && isDeepStrictEqual(outcome, recorded))
    return 'the difference is gone: remove it from differences.ts';

  const expected = listed ?? recorded;
  if (isDeepStrictEqual(outcome, expected)) return undefined;
  return `expected ${JSON.stringify(expected)}, but got ${JSON.stringify(outcome)}`;
}
