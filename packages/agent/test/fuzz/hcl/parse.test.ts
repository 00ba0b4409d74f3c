// SPDX-License-Identifier: MPL-2.0
// For any text, the parser and evaluator terminate and report failures only as diagnostics.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import fc from 'fast-check';
import { seededRandom } from '#base';
import {
  Body,
  Diagnostics,
  equalValues,
  formatDiagnostics,
  formatNumber,
  type HclLimits,
  inlineLimits,
  inputScope,
  makeObject,
  parseHcl,
  parseSingleExpression,
  Scope,
  Source,
  sortedKeys,
  standardFunctions,
  type Value,
} from '#hcl';
import { anyUnicodeCharacter, repetitions } from '#testing';

const limits: HclLimits = { ...inlineLimits, steps: 20_000, stringLength: 20_000, collectionLength: 2000 };
const functions = standardFunctions({ random: seededRandom(1) });
const runs = { numRuns: repetitions({ quick: 100, full: 400 }) };

/** Parses and evaluates the whole text, and formats the diagnostics. */
function exercise(text: string, dialect: 'hcl1' | 'hcl2' = 'hcl2'): void {
  const diagnostics = new Diagnostics();
  const file = parseHcl({ name: 'fuzz', text }, { diagnostics, limits, dialect });
  const scope = Scope.root({ diagnostics, limits, functions, unknown: 'text' });
  const body = new Body(file.body, scope, { dynamicBlocks: true });
  const content = body.everything();
  inputScope(
    content.blocks.filter((each) => ['variable', 'variables', 'locals'].includes(each.type)),
    {},
    scope,
  );
  walk(body);
  for (const each of diagnostics.list) {
    assert.ok(each.summary !== '' && each.detail !== '');
    if (each.subject)
      assert.ok(
        each.subject.start <= each.subject.end &&
          each.subject.end <= Math.max(text.length, each.subject.source.text.length),
      );
  }
  assert.ok(typeof formatDiagnostics(diagnostics.list) === 'string');
}

function walk(body: Body): void {
  const content = body.everything();
  for (const attribute of content.attributes.values()) attribute.evaluate();
  for (const block of content.blocks) walk(block.body);
}

const pieces = fc.constantFrom(
  ...[
    'job',
    'a',
    'b',
    'for',
    'in',
    'if',
    'true',
    'null',
    'dynamic',
    'content',
    'for_each',
    'locals',
    'variable',
    'local',
    'upper',
    'range',
    'try',
  ],
  ...[
    ' ',
    '\n',
    '\r\n',
    '\t',
    '#',
    '//',
    '/*',
    '*/',
    '"',
    '\\"',
    '${',
    '%{',
    '~}',
    '}',
    '{',
    '[',
    ']',
    '(',
    ')',
    '<<EOF\n',
    '<<-EOF\n',
    '\nEOF\n',
  ],
  ...[
    '=',
    '==',
    '=>',
    '!',
    '!=',
    '<',
    '<=',
    '>',
    '>=',
    '+',
    '-',
    '*',
    '/',
    '%',
    '&&',
    '||',
    '?',
    ':',
    ',',
    '.',
    '...',
    '.*',
    '[*]',
    '$$',
    '$',
    '\\n',
    '\\u00e9',
  ],
  ...['0', '1', '1.5', '1e9', '-1', 'é', '😀', '\u{feff}', '\u0000', "'"],
);

const tokenSoup = fc.array(pieces, { maxLength: 60 }).map((parts) => parts.join(''));

test('arbitrary text yields diagnostics instead of a crash', () => {
  fc.assert(
    fc.property(fc.string({ unit: anyUnicodeCharacter(fc), maxLength: 200 }), (text) => exercise(text)),
    runs,
  );
});

test('any token sequence yields diagnostics instead of a crash', () => {
  fc.assert(
    fc.property(tokenSoup, (text) => exercise(text)),
    { numRuns: repetitions({ quick: 150, full: 600 }) },
  );
});

test('any token sequence yields an expression or a diagnostic', () => {
  fc.assert(
    fc.property(tokenSoup, (text) => exercise(`x = ${text}`)),
    { numRuns: repetitions({ quick: 150, full: 600 }) },
  );
});

test('any token sequence in HCL 1 yields diagnostics instead of a crash', () => {
  fc.assert(
    fc.property(tokenSoup, (text) => exercise(text, 'hcl1')),
    runs,
  );
});

const seed = readFileSync(new URL('seed.hcl', import.meta.url), 'utf8');

test('a file corrupted at any position yields diagnostics instead of a crash', () => {
  const damage = fc.record({
    at: fc.nat(seed.length),
    cut: fc.nat(20),
    insert: fc.oneof(pieces, fc.string({ maxLength: 3 })),
  });
  fc.assert(
    fc.property(fc.array(damage, { minLength: 1, maxLength: 5 }), (changes) => {
      let text = seed;
      for (const { at, cut, insert } of changes) text = text.slice(0, at) + insert + text.slice(at + cut);
      exercise(text);
    }),
    runs,
  );
});

test('the uncorrupted file has no errors', () => {
  const diagnostics = new Diagnostics();
  parseHcl({ name: 'seed', text: seed }, { diagnostics });
  assert.deepEqual(diagnostics.list, []);
});

test('arbitrary JSON is parsed as a body', () => {
  fc.assert(
    fc.property(fc.json({ depthSize: 'medium' }), (text) => exercise(`{"a": ${text}}`)),
    runs,
  );
});

test('corrupted JSON yields diagnostics instead of a crash', () => {
  const damaged = fc.tuple(
    fc.json(),
    fc.nat(100),
    fc.constantFrom('"', '{', '}', '[', ',', ':', '\\', '\n', '1', 'nul'),
  );
  fc.assert(
    fc.property(damaged, ([text, at, insert]) =>
      exercise(`{"a": ${text.slice(0, at)}${insert}${text.slice(at)}}`),
    ),
    runs,
  );
});

const value: fc.Arbitrary<Value> = fc.letrec<{ value: Value }>((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.constant(null),
    fc.boolean(),
    fc.integer(),
    fc
      .double({ noNaN: true, noDefaultInfinity: true, min: -1e15, max: 1e15 })
      .map((each) => Number(each.toPrecision(12)) + 0),
    fc.string({ unit: 'grapheme' }).map((text) => text.normalize('NFC')),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.array(fc.tuple(fc.string(), tie('value')), { maxLength: 4 }).map(makeObject),
  ),
})).value;

/** Returns a value in HCL syntax. */
function print(each: Value): string {
  if (each === null || typeof each === 'boolean') return String(each);
  if (typeof each === 'number') return formatNumber(each);
  if (typeof each === 'string') return quote(each);
  if (Array.isArray(each)) return `[${each.map(print).join(', ')}]`;
  const object = each as Readonly<Record<string, Value>>;
  return `{\n${sortedKeys(object)
    .map((key) => `${quote(key)} = ${print(object[key] ?? null)}\n`)
    .join('')}}`;
}

function quote(text: string): string {
  const escaped = text
    .replaceAll('\\', '\\\\')
    .replaceAll('"', '\\"')
    .replaceAll('\n', '\\n')
    .replaceAll('\r', '\\r')
    .replaceAll('${', () => '$${')
    .replaceAll('%{', () => '%%{');
  return `"${escaped}"`;
}

test('a value round-trips through printing and parsing', () => {
  fc.assert(
    fc.property(value, (each) => {
      const diagnostics = new Diagnostics();
      const file = parseHcl({ name: 'v', text: `x = ${print(each)}\n` }, { diagnostics });
      const scope = Scope.root({ diagnostics });
      const got = new Body(file.body, scope).justAttributes().get('x')?.evaluate();
      assert.deepEqual(diagnostics.list, []);
      assert.ok(equalValues(got ?? null, each, () => undefined));
    }),
    runs,
  );
});

test('the source ranges of an expression cover it exactly', () => {
  fc.assert(
    fc.property(value, (each) => {
      const text = print(each);
      const expression = parseSingleExpression(new Source('v', text), { diagnostics: new Diagnostics() });
      assert.equal(expression?.range.text, text);
    }),
    runs,
  );
});
