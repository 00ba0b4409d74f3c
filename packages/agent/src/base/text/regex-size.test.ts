// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { RE2JS } from 're2js';
import { checkRegexSize, maxRegexSize, regexSize } from './regex-size.ts';

test('common patterns are far below the limit', () => {
  const patterns = [
    '^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$',
    '^[a-z0-9]{1,63}(\\.[a-z0-9]{1,63}){0,10}$',
    '(?i)^\\pL[\\pL\\pN_-]{0,255}$',
  ];
  for (const pattern of patterns) assert.ok(checkRegexSize(pattern) < maxRegexSize / 4, pattern);
});

test('short patterns that are expensive to compile are rejected', () => {
  const patterns = [
    `(?:${'a?'.repeat(490)}){1000}`,
    '.{1000}'.repeat(140),
    `(?i)${'[\\x{100}-\\x{1e000}]'.repeat(50)}`,
  ];
  for (const pattern of patterns) assert.throws(() => checkRegexSize(pattern), /too large/);
});

test('the estimate covers the compiled program', () => {
  const pieces = String.raw`a b . ( ) (?: (?i) | * + ? {9} {0,9} {9,} [ ] [^ [:alpha:] \) \] \Q \E \Q\E \\ \x{41} (abcdefgh) [)] [](] (a|bc){9}`;
  const patterns = fc
    .array(fc.constantFrom(...pieces.split(' ')), { maxLength: 9 })
    .map((list) => list.join(''));
  const covers = (pattern: string): void => {
    let compiled: RE2JS;
    try {
      compiled = RE2JS.compile(pattern);
    } catch {
      return;
    }
    // Each compiled program also has a fail instruction and a match instruction.
    assert.ok(
      compiled.programSize() <= regexSize(pattern) + 4,
      `${compiled.programSize()} > ${regexSize(pattern)}`,
    );
  };
  fc.assert(fc.property(patterns, covers), { numRuns: 2_000 });
});
