// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { Diagnostics } from '../diagnostic.ts';
import { plain } from '../fixture.ts';
import { Source } from '../source.ts';
import { parseSingleExpression } from '../syntax/parser.ts';
import { printType, typeOfExpression } from '../type-expression.ts';
import { convert, unifyPair } from './convert.ts';
import { calculate, formatNumber, parseNumber } from './number.ts';
import { describeTypeWithArticle, type HclType } from './type.ts';
import {
  canonicalText,
  compareText,
  equalValues,
  HclSet,
  isSet,
  makeObject,
  makeSet,
  normalizeNfc,
  sortedKeys,
  typeName,
  type Value,
} from './value.ts';

const free = (): void => undefined;

function typeOf(text: string): HclType {
  const diagnostics = new Diagnostics();
  const expression = parseSingleExpression(new Source('t', text), { diagnostics });
  diagnostics.throwIfErrors();
  assert.ok(expression);
  return typeOfExpression(expression);
}

function converted(value: Value, type: string): unknown {
  return plain(convert(value, typeOf(type), free));
}

test('numbers convert to strings without an exponent', () => {
  const cases: readonly (readonly [number, string])[] = [
    [0, '0'],
    [-0, '0'],
    [1.5, '1.5'],
    [1e21, '1000000000000000000000'],
    [-1e21, '-1000000000000000000000'],
    [1e-7, '0.0000001'],
    [1.25e-9, '0.00000000125'],
    [-1.25e-9, '-0.00000000125'],
  ];
  for (const [value, text] of cases) assert.equal(formatNumber(value), text);
});

test('a numeric string converts to a number', () => {
  for (const text of ['1', '-1', '+1', '1.5', '.5', '5.', '1e3', '1E-3'])
    assert.equal(parseNumber(text), Number(text));
  for (const text of ['', ' 1', '1 ', '0x10', 'Infinity', 'NaN', '1e999', '1_000', 'one', '1'.repeat(2000)]) {
    assert.equal(parseNumber(text), undefined, text);
  }
});

test('a number round-trips through printing and parsing', () => {
  fc.assert(
    fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (value) => {
      assert.equal(
        parseNumber(formatNumber(value)) === value || Math.abs(value) < 1e-300 || value === 0,
        true,
      );
    }),
  );
});

test('every digit of a number is kept', () => {
  fc.assert(
    fc.property(fc.bigInt({ min: -(10n ** 150n), max: 10n ** 150n }), fc.nat(20), (whole, places) => {
      const digits = String(whole < 0n ? -whole : whole).padStart(places + 1, '0');
      const cut = digits.length - places;
      const fraction = digits.slice(cut).replace(/0+$/, '');
      const sign = whole < 0n && /[1-9]/.test(digits) ? '-' : '';
      const text = `${sign}${digits.slice(0, cut)}${fraction === '' ? '' : `.${fraction}`}`;
      assert.equal(formatNumber(parseNumber(text) ?? 0), text);
    }),
  );
});

test('calculations use decimal arithmetic', () => {
  const result = (a: string, operator: '+' | '-' | '*' | '/' | '%', b: string): string =>
    formatNumber(calculate(operator, parseNumber(a) ?? 0, parseNumber(b) ?? 0) ?? 0);
  assert.equal(result('0.1', '+', '0.2'), '0.3');
  assert.equal(result('812345678901234567', '+', '1'), '812345678901234568');
  assert.equal(result('9007199254740991', '*', '9007199254740991'), '81129638414606663681390495662081');
  assert.equal(result('10', '/', '4'), '2.5');
  assert.equal(result('-7', '%', '4'), '-3');
  assert.equal(result(result('1', '/', '3').slice(0, 20), '-', '0.333333333333333333'), '0');
  assert.equal(calculate('*', 3, calculate('/', 1, 3) ?? 0), 1);
  assert.equal(calculate('*', 1e200, 1e200), undefined);
  assert.equal(Object.is(calculate('-', 0, 0), 0), true);
});

test('numbers have a canonical form, so equal numbers are equal values', () => {
  const long = parseNumber('812345678901234567') ?? 0;
  assert.equal(parseNumber('8.123456789012346e17'), 812345678901234600);
  assert.equal(equalValues(long, parseNumber('812345678901234567.0') ?? 0, free), true);
  assert.equal(equalValues(long, 812345678901234600, free), false);
  assert.equal(typeName(long), 'number');
});

test('primitive values convert as in Nomad', () => {
  assert.equal(converted(5, 'string'), '5');
  assert.equal(converted(true, 'string'), 'true');
  assert.equal(converted('5', 'number'), 5);
  assert.equal(converted('true', 'bool'), true);
  assert.equal(converted('1', 'bool'), true);
  assert.equal(converted('0', 'bool'), false);
  assert.equal(converted(null, 'string'), null);
  assert.deepEqual(converted([1, 'a'], 'any'), [1, 'a']);
});

test('a failed conversion reports the required type', () => {
  const cases: readonly (readonly [Value, string, RegExp])[] = [
    ['x', 'number', /^a number is required$/],
    [true, 'number', /^a number is required$/],
    [1, 'bool', /^a bool is required$/],
    ['TRUE', 'bool', /use lowercase "true"/],
    [[], 'string', /^a string is required$/],
    ['x', 'list(string)', /^a list of string is required$/],
    [['a', []], 'list(string)', /^element 1: a string is required$/],
    [makeObject([['k', 'x']]), 'map(number)', /^element "k": a number is required$/],
    [[], 'map(string)', /^a map of string is required$/],
    [makeObject([]), 'object({ a = string })', /^attribute "a" is required$/],
    [makeObject([['a', []]]), 'object({ a = string })', /^attribute "a": a string is required$/],
    ['x', 'object({ a = string })', /^an object is required$/],
    [['a'], 'tuple([string, string])', /^a tuple of 2 element\(s\) is required$/],
    [makeSet(['a'], free), 'tuple([string])', /^a tuple is required$/],
    [[1, []], 'list(any)', /^all list elements must have the same type$/],
    ['x', 'list(any)', /^a list of any single type is required$/],
  ];
  for (const [value, type, message] of cases) {
    assert.throws(() => convert(value, typeOf(type), free), { name: 'ConversionError', message }, type);
  }
});

test('collections convert element by element', () => {
  assert.deepEqual(converted([1, true], 'list(string)'), ['1', 'true']);
  assert.deepEqual(converted(['b', 'a', 'b'], 'set(string)'), ['a', 'b']);
  assert.deepEqual(converted([10, 9], 'set(number)'), [9, 10]);
  assert.deepEqual(converted(makeObject([['a', 1]]), 'map(string)'), { a: '1' });
  assert.deepEqual(converted(['1', 2], 'tuple([number, string])'), [1, '2']);
  assert.deepEqual(converted([1, 'a', true], 'list(any)'), ['1', 'a', 'true']);
  assert.deepEqual(
    converted(
      makeObject([
        ['a', 1],
        ['b', 'x'],
      ]),
      'map(any)',
    ),
    { a: '1', b: 'x' },
  );
});

test('object conversion drops undeclared attributes and fills in optional ones', () => {
  const type =
    'object({ a = string, b = optional(number), c = optional(list(string), ["x"]), d = optional(object({ e = optional(bool, true) }), {}) })';
  const value = makeObject([
    ['a', 1],
    ['extra', 2],
  ]);
  assert.deepEqual(converted(value, type), { a: '1', b: null, c: ['x'], d: { e: true } });
  assert.deepEqual(
    converted(
      makeObject([
        ['a', 'x'],
        ['c', null],
      ]),
      type,
    ),
    { a: 'x', b: null, c: ['x'], d: { e: true } },
  );
});

test('type expressions print as they are written', () => {
  const texts = [
    'string',
    'number',
    'bool',
    'any',
    'list(string)',
    'set(number)',
    'map(list(any))',
    'tuple([string, bool])',
    'object({a = string, b = optional(map(bool))})',
  ];
  for (const text of texts) assert.equal(printType(typeOf(text)), text);
  assert.equal(printType(typeOf('"string"')), 'string');
  assert.equal(printType(typeOf('"list"')), 'list(any)');
  assert.equal(printType(typeOf('"map"')), 'map(any)');
});

test('invalid type expressions are rejected', () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ['strng', /"strng" is not a valid type specification/],
    ['list', /requires one argument specifying the element type/],
    ['object', /requires one argument/],
    ['list()', /requires one argument: the element type/],
    ['list(string, string)', /requires one argument/],
    ['object(string)', /attributes and their types in braces/],
    ['tuple(string)', /a list of types in brackets/],
    ['optional(string)', /attributes of an object type only/],
    ['vector(string)', /no type constructor named "vector"/],
    ['"integer"', /written without quotes/],
    ['5', /keyword like string/],
    ['a.b', /keyword like string/],
    ['object({ (x) = string })', /must be plain words/],
    ['object({ a = optional(string, 1, 2) })', /optional takes the type/],
    [
      'object({ a = optional(number, "x") })',
      /not compatible with the attribute's type constraint: a number is required/,
    ],
    ['object({ a = optional(number, x) })', /must be a constant/],
  ];
  for (const [text, message] of cases) assert.throws(() => typeOf(text), message, text);
});

test('defaults of optional attributes may be any constant', () => {
  const type = typeOf('object({ a = optional(any, { b = [-1, !true, "x", null, (2)] }) })');
  assert.deepEqual(plain(convert(makeObject([]), type, free)), { a: { b: [-1, false, 'x', null, 2] } });
});

test('type descriptions use the correct indefinite article', () => {
  assert.equal(describeTypeWithArticle({ kind: 'string' }), 'a string');
  assert.equal(describeTypeWithArticle({ kind: 'any' }), 'any type');
  assert.equal(describeTypeWithArticle(typeOf('object({})')), 'an object');
});

test('sets are sorted and deduplicated', () => {
  const set = makeSet([3, 1, 3, 2], free);
  assert.deepEqual([...set], [1, 2, 3]);
  assert.equal(isSet(set), true);
  assert.equal(isSet([1]), false);
  assert.equal(set.map((each) => each) instanceof HclSet, false);
  assert.deepEqual([...makeSet([[2], [1], [2]], free)], [[1], [2]]);
});

test('keys are sorted in byte order', () => {
  assert.deepEqual(
    sortedKeys(
      makeObject([
        ['b', 1],
        ['10', 1],
        ['2', 1],
        ['a', 1],
        ['B', 1],
      ]),
    ),
    ['10', '2', 'B', 'a', 'b'],
  );
  assert.ok(compareText('\u{ffff}', '\u{10000}') < 0);
  assert.ok(compareText('a', 'ab') < 0);
  assert.equal(compareText('a', 'a'), 0);
});

const anyValue: fc.Arbitrary<Value> = fc.letrec<{ value: Value }>((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.constant(null),
    fc.boolean(),
    fc.integer(),
    fc.string(),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.array(fc.tuple(fc.string(), tie('value')), { maxLength: 4 }).map(makeObject),
  ),
})).value;

test('canonical strings are equal if and only if the values are equal', () => {
  fc.assert(
    fc.property(anyValue, anyValue, (a, b) => {
      assert.equal(equalValues(a, a, free), true);
      assert.equal(equalValues(a, b, free), canonicalText(a, free) === canonicalText(b, free));
    }),
  );
});

test('strings are compared in byte order', () => {
  fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), fc.string({ unit: 'grapheme' }), (a, b) => {
      assert.equal(Math.sign(compareText(a, b)), Math.sign(Buffer.compare(Buffer.from(a), Buffer.from(b))));
    }),
  );
});

test('strings are normalized to well-formed NFC', () => {
  assert.equal(normalizeNfc('plain'), 'plain');
  assert.equal(normalizeNfc('e\u0301'), '\u00e9');
  assert.equal(normalizeNfc('\u212b'), '\u00c5');
  assert.equal(normalizeNfc('a\ud83d'), 'a\ufffd');
  assert.equal(normalizeNfc('\u{1f600}'), '\u{1f600}');
});

test('types have names', () => {
  const values: readonly Value[] = [null, true, 1, 'x', [], makeSet([], free), makeObject([])];
  assert.deepEqual(values.map(typeName), ['null', 'bool', 'number', 'string', 'tuple', 'set', 'object']);
});

test('two values are unified to a common type if one exists', () => {
  assert.deepEqual(unifyPair(1, 'a', free), { a: '1', b: 'a' });
  assert.deepEqual(unifyPair(null, 5, free), { a: null, b: 5 });
  assert.deepEqual(unifyPair([], ['a'], free), { a: [], b: ['a'] });
  assert.deepEqual(unifyPair([1, 2], ['a'], free), { a: ['1', '2'], b: ['a'] });
  assert.deepEqual(unifyPair([1, [2]], ['a'], free), { a: [1, [2]], b: ['a'] });
  assert.deepEqual(unifyPair([null], [1], free), { a: [null], b: [1] });
  const left = makeObject([['k', [1]]]);
  const right = makeObject([['k', ['x']]]);
  assert.deepEqual(JSON.stringify(unifyPair(left, right, free)), '{"a":{"k":["1"]},"b":{"k":["x"]}}');
  const more = makeObject([
    ['k', 'x'],
    ['l', true],
  ]);
  assert.deepEqual(
    JSON.stringify(unifyPair(makeObject([['k', 1]]), more, free)),
    '{"a":{"k":"1"},"b":{"k":"x","l":"true"}}',
  );
  assert.equal(unifyPair(1, true, free), undefined);
  assert.equal(unifyPair([], makeObject([]), free), undefined);
});
