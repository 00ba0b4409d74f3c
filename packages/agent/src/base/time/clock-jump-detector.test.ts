// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClockJumpDetector } from './clock-jump-detector.ts';

const hour = 3_600_000;

test('after a clock jump, the clock counts as unstable for an hour', () => {
  const at = { wallMs: 0, monotonicMs: 0 };
  const clockJumps = new ClockJumpDetector({ nowMs: () => at.wallMs, monotonicMs: () => at.monotonicMs });
  const pass = (ms: number, jumpMs = 0): boolean => {
    at.monotonicMs += ms;
    at.wallMs += ms + jumpMs;
    return clockJumps.isStable;
  };
  assert.equal(pass(0), true, 'from the start');
  assert.equal(pass(hour, 1_000), true, 'small steps are nothing');
  assert.equal(pass(hour, 20_000 * hour), false);
  assert.equal(pass(hour / 2), false);
  assert.equal(pass(hour / 2), true);
  assert.equal(pass(0, -20_000 * hour), false, 'back again is a step, too');
});
