// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode } from './decode.ts';
import { ExactNumber, parseExactJson } from './exact-json.ts';
import { any, duration, float, int, map, str, struct } from './schema.ts';

test('numbers that a double would round keep their digits', () => {
  const text =
    '{"a":175928847299117063,"b":1.5,"c":3.14159265358979323846,"d":1700000000000000000,"e":0.1000000000000000}';
  assert.deepEqual(parseExactJson(text), {
    a: new ExactNumber('175928847299117063'),
    b: 1.5,
    c: new ExactNumber('3.14159265358979323846'),
    d: 1_700_000_000_000_000_000,
    e: 0.1,
  });
  assert.deepEqual(parseExactJson('{"__proto__":1}'), JSON.parse('{"__proto__":1}'));
});

test('a number that a double would round becomes a string in untyped fields and the nearest number elsewhere', () => {
  const schema = struct('S', { Config: map(any), Count: int, Wait: duration, Share: float, Name: str });
  const long = '175928847299117063';
  const value = parseExactJson(
    `{"Config":{"ids":[${long},1]},"Count":${long},"Wait":${long},"Share":${long}}`,
  );
  const nearest = Number(long);
  assert.deepEqual(decode(schema, value), {
    Config: { ids: [long, 1] },
    Count: nearest,
    Wait: nearest,
    Share: nearest,
    Name: '',
  });
  assert.throws(
    () => decode(schema, parseExactJson(`{"Name":${long}}`)),
    /Name: cannot use number 175928847299117063 as string/,
  );
});

test('lone surrogates become U+FFFD in keys and values; pairs and escaped backslashes stay', () => {
  const json = String.raw`{"k\uD800": ["a\ud800", "\udc00\ud83d\ude00", "\\ud800", "\\\ud800"]}`;
  assert.deepEqual(parseExactJson(json), { 'k\ufffd': ['a\ufffd', '\ufffd😀', '\\ud800', '\\\ufffd'] });
});
