// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hostCoreMhz } from './task-drivers.ts';

test('drivers get a CPU frequency even when Node.js reports none', () => {
  assert.equal(hostCoreMhz(2_400), 2_400);
  assert.ok(hostCoreMhz(0) > 0);
});
