// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { HclError, LimitError } from '../diagnostic.ts';
import { defaultLimits } from '../limits.ts';
import { Source } from '../source.ts';
import type { JsonNode } from './node.ts';
import { parseJson } from './parser.ts';

function parse(text: string): JsonNode {
  return parseJson(new Source('f', text), defaultLimits);
}

/** Returns the document as `JSON.parse` would. */
function plain(node: JsonNode): unknown {
  switch (node.kind) {
    case 'null':
      return null;
    case 'array':
      return node.items.map(plain);
    case 'object':
      return Object.fromEntries(node.members.map((member) => [member.name, plain(member.value)]));
    default:
      return node.value;
  }
}

test('every document parses to the same value as with JSON.parse', () => {
  fc.assert(
    fc.property(fc.json(), (text) => {
      assert.deepEqual(plain(parse(text)), JSON.parse(text));
    }),
  );
});

test('input that JSON.parse rejects is rejected with a position', () => {
  fc.assert(
    fc.property(
      fc.json(),
      fc.nat(200),
      fc.constantFrom('x', '"', ',', '}', ']', '\\', '\u0001'),
      (text, at, insert) => {
        const damaged = text.slice(0, at) + insert + text.slice(at);
        let fine = true;
        try {
          JSON.parse(damaged);
        } catch {
          fine = false;
        }
        if (fine) assert.deepEqual(plain(parse(damaged)), JSON.parse(damaged));
        else
          assert.throws(
            () => parse(damaged),
            (error) => error instanceof HclError && error.diagnostic.subject !== undefined,
          );
      },
    ),
  );
});

test('node ranges match the source text', () => {
  const node = parse('{ "a": [1, "b\\n"] }');
  assert.equal(node.kind, 'object');
  if (node.kind !== 'object') return;
  const [member] = node.members;
  assert.equal(member?.nameRange.text, '"a"');
  assert.equal(member?.value.range.text, '[1, "b\\n"]');
});

test('duplicate keys are all kept, in order', () => {
  const node = parse('{"a": 1, "b": 2, "a": 3}');
  assert.deepEqual(node.kind === 'object' ? node.members.map((each) => each.name) : [], ['a', 'b', 'a']);
});

test('numbers strictly follow the JSON grammar', () => {
  for (const text of ['01', '+1', '1.', '.5', '0x1', '1e', 'NaN', '-']) {
    assert.throws(() => parse(text), HclError, text);
  }
  assert.throws(() => parse('1e999'), /too large/);
});

test('depth and size are limited', () => {
  const small = { depth: 3, nodes: 5 };
  const run = (text: string): JsonNode => parseJson(new Source('f', text), small);
  assert.throws(
    () => run('[[[[1]]]]'),
    (error) => error instanceof LimitError && /Nested too deeply/.test(error.message),
  );
  assert.throws(
    () => run('[1,2,3,4,5,6]'),
    (error) => error instanceof LimitError && /File too complex/.test(error.message),
  );
  assert.deepEqual(plain(run('[[[1]]]')), [[[1]]]);
});
