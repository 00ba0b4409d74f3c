// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { closestMatch, didYouMean, editDistance } from './suggestion.ts';

test('the edit distance counts typos', () => {
  assert.equal(editDistance('', 'abc'), 3);
  assert.equal(editDistance('abc', 'abc'), 0);
  assert.equal(editDistance('abc', 'acb'), 1);
  assert.equal(editDistance('kitten', 'sitting'), 3);
});

test('only similar names are suggested', () => {
  assert.equal(closestMatch('drvier', ['driver', 'config']), 'driver');
  assert.equal(closestMatch('jbo', ['job', 'node']), 'job');
  assert.equal(closestMatch('x', ['job']), undefined);
  assert.equal(closestMatch('Driver', ['driver']), 'driver');
  assert.equal(closestMatch('xyz', ['driver', 'config']), undefined);
  assert.equal(closestMatch('a', ['b']), 'b');
  assert.equal(closestMatch('x'.repeat(1000), ['x'.repeat(999)]), undefined);
});

test('the suggestion is empty without a similar name', () => {
  assert.equal(didYouMean('drvier', ['driver']), ' Did you mean "driver"?');
  assert.equal(didYouMean('xyz', ['driver']), '');
});
