// SPDX-License-Identifier: MPL-2.0
// The short version of `npm run scenario month -- maintenance`.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { maintenanceTrack, shortYear } from './month/maintenance/track.ts';
import { runTrack } from './month/run.ts';
import { skipWithoutMachines } from './stage/machine.ts';

test('a cluster runs without faults in a shortened simulation of years of operation', {
  skip: skipUnlessNightly() || skipWithoutMachines(),
  timeout: 900_000,
}, async (t) => {
  const said: string[] = [];
  const faults = await runTrack(maintenanceTrack, {
    seed: 0,
    steps: shortYear,
    say: (line) => said.push(line),
  });
  if (faults.length > 0) t.diagnostic(said.join('\n'));
  assert.deepEqual(faults, []);
});
