// SPDX-License-Identifier: MPL-2.0
// Runs user scripts against today's servers, with a subtest that compares each outcome with the recordings.

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { differences } from './differences.ts';
import { type Cell, type CellName, cells, comparedReleases, faultOf } from './matrix.ts';
import { type Played, play } from './play.ts';
import { recordedOutcomes, type UserScript } from './scripts.ts';

interface Case {
  readonly script: UserScript;
  readonly cell: CellName;
}

function assertOutcome({ script, cell, outcome, log }: Case & Played): void {
  const releases = comparedReleases(script, cell);
  assert.ok(releases.length > 0, 'the script does not apply to this cell');

  for (const release of releases) {
    const recorded = recordedOutcomes(release)[script.name] ?? assert.fail(`record it with ${release}`);
    const listed = differences.find(
      (each) => each.script === script.name && each.release === release && each.cells.includes(cell),
    );
    const fault = faultOf(outcome, recorded, listed?.today);
    if (fault) assert.fail(`compared with ${release}, ${fault}\n${log}`);
  }
}

/** Runs all cases on one cluster, so their upgraded projects must be from the same release. */
export async function compareWithRecordings(t: TestContext, cases: readonly Case[]): Promise<void> {
  const runs = cases.map((each) => {
    const { from, cli, olderDefaults }: Cell = cells[each.cell];
    return { ...each, from, cli, olderDefaults, isUpgraded: from !== 'current' };
  });
  const [from = 'current', ...others] = new Set(runs.filter((run) => run.isUpgraded).map((run) => run.from));
  assert.deepEqual(others, [], `the cluster starts with ${from}`);

  await play(t, { from, to: 'current', runs }, (played) =>
    t.test(`${played.script.name} in ${played.cell}`, () => assertOutcome(played)),
  );
}
