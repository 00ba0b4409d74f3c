// SPDX-License-Identifier: MPL-2.0
// The short version of `npm run scenario year`.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessNightly } from '#testing';
import { skipWithoutMachines } from './stage/machine.ts';
import { passYear, shortYear } from './year.ts';

test('a cluster runs without faults in a shortened simulation of years of operation', {
  skip: skipUnlessNightly() || skipWithoutMachines(),
  timeout: 900_000,
}, async (t) => {
  const said: string[] = [];
  const faults = await passYear((line) => said.push(line), shortYear);
  if (faults.length > 0) t.diagnostic(said.join('\n'));
  assert.deepEqual(faults, []);
});
