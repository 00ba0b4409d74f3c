// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maxStopGraceMs } from '#model';
import { unitFiles } from '../../src/bootstrap/service/units.ts';

test('at shutdown, systemd waits for the longest grace period', () => {
  const timeouts = Object.values(unitFiles('serai'))
    .join()
    .matchAll(/TimeoutStopSec=(\d+)min/g);
  assert.deepEqual(
    [...timeouts].map(([, minutes]) => Number(minutes) * 60_000 > maxStopGraceMs),
    [true, true],
  );
});
