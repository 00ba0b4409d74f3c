// SPDX-License-Identifier: MPL-2.0
// Checks that the `npm run scenario ha` demo passes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessNightly } from '#testing';
import { hasSerf, showHa } from './show-ha.ts';
import { skipWithoutMachines } from './stage/machine.ts';

const skip =
  skipUnlessNightly() ||
  skipWithoutMachines() ||
  (hasSerf() || process.env['CI'] === 'true' ? false : 'serf is not installed');

test('tasks keep running through leader loss, key rotation and a snapshot restore on three token-joined servers', {
  skip,
  timeout: 600_000,
}, async (t) => {
  const said: string[] = [];
  try {
    await showHa((line) => said.push(line));
  } catch (error) {
    t.diagnostic(said.join('\n'));
    throw error;
  }
  assert.match(said.join('\n'), /no task was touched/);
});
