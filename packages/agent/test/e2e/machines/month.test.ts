// SPDX-License-Identifier: MPL-2.0
// A short, fixed sequence of `npm run scenario month`.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { appsTrack } from './month/apps/track.ts';
import { Results } from './month/results.ts';
import { runTrack } from './month/run.ts';
import { skipWithoutMachines } from './stage/machine.ts';

const steps = [
  'red.release=slow-migration,red.release@second+4,blue.release=slow-start@second',
  'red.backup,blue.backup,blue.secret@second',
  'red.release=bad-migration,blue.rollback,blue.kill-cli=KILL+3,gc+1',
  'red.off-board,blue.neighbor',
  'red.scale=2,blue.rotate,agent=leader+5/1',
  'drain=blue',
  'red.purge,blue.restore',
];

test("two teams' apps keep every promise through concurrent and interrupted commands", {
  skip: skipUnlessNightly() || skipWithoutMachines() || appsTrack.missing?.(steps) || false,
  timeout: 1_500_000,
}, async (t) => {
  const said = [] as string[];
  const results = new Results();
  const failures = await runTrack(appsTrack, { seed: 0, steps, results, say: (line) => said.push(line) });
  if (failures.length > 0) t.diagnostic(said.join('\n'));
  assert.deepEqual(failures, []);
  assert.doesNotMatch(String(results), /nothing to act on/);
  assert.match(String(results), /restored and compared: [2-9]/);
});
