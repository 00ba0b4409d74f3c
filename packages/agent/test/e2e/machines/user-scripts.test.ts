// SPDX-License-Identifier: MPL-2.0
// A sample of the users' scripts, on one cluster that is upgraded from 0.4.0. `npm run scenario user-scripts` runs all of
// them, with every kind of project and CLI.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareWithRecordings } from '../../released/user-scripts/compare.ts';
import type { CellName } from '../../released/user-scripts/matrix.ts';
import { skipWithoutUserScripts } from '../../released/user-scripts/play.ts';
import { userScripts } from '../../released/user-scripts/scripts.ts';

/** The slowest scripts come first. */
const sample: readonly (readonly [script: string, cell: CellName])[] = [
  ['deploy-mounted-directory', 'variable/current'],
  ['deploy-maintenance-flag', '0.4.0/current'],
  ['deploy-rollback', 'new/0.5.0'],
  ['deploy-detach-and-test', 'new/current'],
  ['backup-restore', 'new/current'],
  ['deploy-failed-migration', 'new/current'],
  ['deploy-rotate-secret', '0.4.0/0.4.0'],
  ['preview-cleanup-without-checkout', 'new/0.4.0'],
  ['offboard-team', '0.4.0/current'],
  ['deploy-piped-script', '0.4.0/current'],
  ['preview-mounted-directory', 'new/current'],
  ['offboard-person', '0.4.0/current'],
  ['drain-and-move-volumes', '0.4.0/current'],
];

test('user scripts keep their outcomes', { skip: skipWithoutUserScripts() }, (t) => {
  const cases = sample.map(([name, cell]) => ({
    script: userScripts.find((each) => each.name === name) ?? assert.fail(`there is no script ${name}`),
    cell,
  }));
  return compareWithRecordings(t, cases);
});
