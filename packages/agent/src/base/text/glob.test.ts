// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Glob, matchesAnyGlob, matchesGlob } from './glob.ts';

test('a pattern without a wildcard matches only itself', () => {
  assert.equal(matchesGlob('dc1', 'dc1'), true);
  assert.equal(matchesGlob('dc1', 'dc10'), false);
  assert.equal(matchesGlob('dc.', 'dc1'), false);
});

test('a wildcard matches any string', () => {
  const rows: [string, string, boolean][] = [
    ['*', 'anything', true],
    ['*', '', true],
    ['dc*', 'dc', true],
    ['dc*', 'xdc', false],
    ['*-1', 'east-1', true],
    ['*-1', 'east-12', false],
    ['us-*-1', 'us-east-1', true],
    ['us-*-1', 'us-1', false],
    ['a*b*c', 'aXbYc', true],
    ['a*b*c', 'acb', false],
    ['a*a', 'a', false],
    ['a**b', 'ab', true],
    ['*x*', 'axb', true],
    ['*xy*yz*', 'xyz', false],
    ['*xy*yz*', 'xyyz', true],
    ['*ab*b', 'ab', false],
    ['*ab*b', 'abb', true],
    ['ab*ba', 'aba', false],
    ['a*', 'a/b/c', true],
    ['a*b', 'a\nb', true],
    ['a?*', 'ab', false],
    ['a?*', 'a?', true],
    ['[ab]*', 'a', false],
    ['a\\*', 'a*', false],
    ['a\\*', 'a\\b', true],
    ['a.*', 'ab', false],
    ['A*', 'a', false],
  ];
  for (const [pattern, text, expected] of rows)
    assert.equal(matchesGlob(pattern, text), expected, `${pattern} ${text}`);
});

test('case is ignored only on request', () => {
  assert.equal(new Glob('Job.*', { ignoreCase: true }).matches('jOB.register'), true);
  assert.equal(new Glob('GET', { ignoreCase: true }).matches('get'), true);
  assert.equal(new Glob('GET').matches('get'), false);
  assert.equal(new Glob('').matches('a'), false);
});

test('many wildcards do not slow down matching', () => {
  assert.equal(matchesGlob(`${'*a'.repeat(1000)}*b`, 'a'.repeat(20_000)), false);
});

test('a list matches if any pattern does, and an empty list matches nothing', () => {
  assert.equal(matchesAnyGlob(['x', 'dc*'], 'dc3'), true);
  assert.equal(matchesAnyGlob([], 'dc3'), false);
  assert.equal(matchesAnyGlob(null, 'dc3'), false);
});
