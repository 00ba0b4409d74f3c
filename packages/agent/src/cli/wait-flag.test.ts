// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFlagMs } from './wait-flag.ts';

test('an invalid duration is reported', () => {
  assert.equal(waitFlagMs('90s'), 90_000);
  assert.throws(() => waitFlagMs('soon'), /-wait is not a duration: soon/);
});
