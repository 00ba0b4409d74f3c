// SPDX-License-Identifier: MPL-2.0
// A sample of the users' scripts. `npm run scenario user-scripts` runs all of them.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareWithRecording } from '../../released/user-scripts/compare.ts';
import { skipWithoutUserScripts } from '../../released/user-scripts/play.ts';
import { userScripts } from '../../released/user-scripts/scripts.ts';

/** The slowest scripts come first. */
const sample = [
  'deploy-mounted-directory',
  'deploy-rollback',
  'backup-restore',
  'deploy-failed-migration',
  'deploy-rotate-secret',
  'preview-cleanup-without-checkout',
  'offboard-team',
  'drain-and-move-volumes',
];

test('user scripts keep their outcomes', { skip: skipWithoutUserScripts() }, (t) => {
  const scripts = sample.map(
    (name) => userScripts.find((each) => each.name === name) ?? assert.fail(`there is no script ${name}`),
  );
  return compareWithRecording(t, scripts);
});
