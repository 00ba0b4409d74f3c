// SPDX-License-Identifier: MPL-2.0
// Generates invalid input from one seed: corrupted schema objects, parameters and headers.

import type { QueryParam, Schema } from '@serai/api';
import type { Random } from '#base';

export function oneOf<T>(random: Random, list: readonly T[]): T {
  return list[random.int(list.length)] as T;
}

export const oddTexts: readonly string[] = [
  '',
  ' ',
  '0',
  '-1',
  '1',
  'true',
  'null',
  '99999999999999999999',
  '9007199254740993',
  '1e400',
  'NaN',
  '../../../../etc/passwd',
  '..%2f..%2f',
  '%',
  '%zz',
  '%00',
  '%c0%af',
  '*',
  '\u0000',
  '\ufeff',
  '💥',
  '\ud800',
  'é\u0301',
  "' OR 1=1 --",
  '${attr.kernel.name}',
  '{{ env "HOME" }}',
  '__proto__',
  'constructor',
  'toString',
  'a'.repeat(3_000),
  '((((((((((',
  '[a-',
  '(a+)+$',
  '1h',
  '-5s',
  '9999999h',
  'Status == "x"',
  'Meta["a"] is not empty and not ( ID contains "b"',
  'eyJhbGciOiJub25lIn0.e30.',
];

const deep = (depth: number): unknown => {
  let value: unknown = 1;
  for (let i = 0; i < depth; i++) value = i % 2 === 0 ? [value] : { a: value };
  return value;
};

/** Values of every wrong type. */
const junk: readonly (() => unknown)[] = [
  () => null,
  () => true,
  () => -1,
  () => 1.5,
  () => 1e308,
  () => -(2 ** 63),
  () => 2 ** 53 + 2,
  () => [],
  () => ({}),
  () => [null],
  () => [[], {}],
  () => ({ '': '' }),
  () => deep(60),
  () => deep(600),
  () => ({ constructor: { prototype: { polluted: 'yes' } } }),
  () => JSON.parse('{"__proto__":{"polluted":"yes"}}'),
  () => Array.from({ length: 1_200 }, () => 'x'),
];

/** Returns a plausible object for the schema, such as a client could send. */
export function plausible(schema: Schema, random: Random, depth = 0): unknown {
  switch (schema.kind) {
    case 'string':
      return oneOf(random, ['a', 'web', 'service', 'run', 'default', oneOf(random, oddTexts)]);
    case 'bool':
      return random.int(2) === 0;
    case 'int':
    case 'float':
    case 'duration':
      return oneOf(random, [0, 1, 3, 1e9, -1, 2 ** 40]);
    case 'time':
      return oneOf(random, ['2026-01-01T00:00:00Z', '0001-01-01T00:00:00Z', 'yesterday']);
    case 'bytes':
      return oneOf(random, ['aGk=', '!!!', '']);
    case 'any':
      return oneOf(random, junk)();
    case 'list':
      return Array.from({ length: random.int(3) }, () => inner(schema, random, depth));
    case 'map':
      return Object.fromEntries(
        Array.from({ length: random.int(3) }, () => [
          oneOf(random, ['a', 'b', ...oddTexts]),
          inner(schema, random, depth),
        ]),
      );
    case 'pointer':
      return random.int(3) === 0 ? null : inner(schema, random, depth);
    case 'struct':
      return plausibleStruct(schema, random, depth);
  }
}

function inner(schema: Schema, random: Random, depth: number): unknown {
  return plausible(schema.of?.() ?? schema, random, depth + 1);
}

/** Returns a plausible struct. Deeper levels get fewer fields, which keeps bodies small. */
function plausibleStruct(schema: Schema, random: Random, depth: number): unknown {
  const fields: [string, unknown][] = [];
  for (const [name, field] of Object.entries(schema.fields ?? {})) {
    if (random.int(2 + 2 * depth) === 0) fields.push([name, plausible(field, random, depth + 1)]);
  }
  return Object.fromEntries(fields);
}

/** Returns the value with one part corrupted: given another type, removed, or put under an unexpected key. */
export function damaged(value: unknown, random: Random): unknown {
  if (random.int(4) === 0 || typeof value !== 'object' || value === null) {
    return random.int(3) === 0 ? oneOf(random, oddTexts) : oneOf(random, junk)();
  }
  if (Array.isArray(value)) {
    if (value.length === 0) return oneOf(random, junk)();
    const at = random.int(value.length);
    return value.map((item, i) => (i === at ? damaged(item, random) : item));
  }
  const entries = Object.entries(value);
  const at = random.int(entries.length + 1);
  if (at === entries.length) {
    const key = oneOf(random, ['__proto__', 'constructor', 'Nope', '', 'id', 'ID', 'Job']);
    return Object.fromEntries([...entries, [key, oneOf(random, junk)()]]);
  }
  if (random.int(6) === 0) return Object.fromEntries(entries.filter((_, i) => i !== at));
  return Object.fromEntries(entries.map(([key, item], i) => [key, i === at ? damaged(item, random) : item]));
}

/**
 * Serializes a body. Sometimes it is truncated, has extra bytes inserted, or has numbers that JSON.stringify never
 * writes.
 */
export function bodyText(value: unknown, random: Random): Buffer {
  const text = JSON.stringify(value) ?? '';
  const at = random.int(text.length + 1);
  switch (random.int(12)) {
    case 0:
      return Buffer.from(text.slice(0, at));
    case 1:
      return Buffer.from(text.slice(0, at) + oneOf(random, oddTexts) + text.slice(at));
    case 2:
      return Buffer.concat([
        Buffer.from(text.slice(0, at)),
        Buffer.from([0xff, 0xc0, 0]),
        Buffer.from(text.slice(at)),
      ]);
    case 3:
      return Buffer.from(text.replace(/\d+/, oneOf(random, ['1e999', '0x10', '-', '00', '1'.repeat(400)])));
    case 4:
      return Buffer.from(
        oneOf(random, ['', 'null', '[]', '{', '"x"', '\ufeff{}', `${'['.repeat(5_000)}`, '{"a":1,"a":2}']),
      );
    default:
      return Buffer.from(text);
  }
}

export function parameterValue(param: QueryParam | undefined, random: Random): string {
  if (random.int(3) === 0 || !param) return oneOf(random, oddTexts);
  switch (param.kind) {
    case 'bool':
      return oneOf(random, ['true', 'false', '1', 'maybe', '']);
    case 'int':
    case 'uint':
    case 'time':
      return oneOf(random, ['0', '1', '7', '-1', '4294967296', '1.5', 'x']);
    default:
      return oneOf(random, [
        'a',
        'default',
        'web',
        'web[0]',
        'start',
        'stdout',
        '/',
        'alloc/logs',
        'json',
        'hcl',
      ]);
  }
}
