// SPDX-License-Identifier: MPL-2.0
// Long runs of one character must not make a regular expression backtrack. At these sizes a quadratic one takes hours,
// so a regression shows as a test that never ends.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseDuration } from './duration.ts';
import { parseExactJson } from './exact-json.ts';

const run = (text: string): string => text.repeat(4_000_000);

test('a duration without a unit is rejected, however long it is', () => {
  assert.equal(parseDuration(run('1')), undefined);
});

test('a JSON number with a long run of zeros is read', () => {
  assert.doesNotThrow(() => parseExactJson(`[0.1${run('0')}1]`));
});
