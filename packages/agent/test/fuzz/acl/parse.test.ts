// SPDX-License-Identifier: MPL-2.0
// Any text either parses as a policy or is rejected with an error message.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import fc from 'fast-check';
import { parseAction, parseExpectations, parsePolicy } from '#acl';
import { AppError } from '#base';
import { policyText } from './arbitrary-policy.ts';

const runs = { numRuns: 500 };
const examples = ['deployer-policy.hcl', 'policies.test.hcl'].map((name) =>
  readFileSync(new URL(`../../../../../examples/acl/${name}`, import.meta.url), 'utf8'),
);

function endsWell(read: () => unknown): void {
  try {
    read();
  } catch (error) {
    assert.ok(error instanceof AppError && error.code === 'invalid', String(error));
    assert.notEqual(error.message, '');
  }
}

function readAll(text: string): void {
  endsWell(() => parsePolicy(text, { name: 'p' }));
  endsWell(() => parseExpectations(text, { name: 'p' }));
  endsWell(() => parseAction(text));
}

const pieces = fc.constantFrom(
  ...[
    '{',
    '}',
    '"',
    '=',
    '[',
    ']',
    '*',
    '\0',
    '\n',
    '${',
    '<<E\n',
    '//',
    '/*',
    'deny',
    'namespace',
    'policy',
  ],
  ...[
    '__proto__',
    'constructor',
    'variables',
    'path',
    'capabilities',
    'null',
    '1e999',
    ',',
    '\u{fffd}',
    '{"',
  ],
);

test('the ACL parsers handle arbitrary text without crashing', () => {
  fc.assert(
    fc.property(fc.array(fc.oneof(pieces, fc.string())), (parts) => readAll(parts.join(' '))),
    runs,
  );
});

test('the ACL parsers handle mutated policies without crashing', () => {
  const text = fc.oneof(policyText, fc.constantFrom(...examples));
  fc.assert(
    fc.property(
      text,
      fc.double({ min: 0, max: 1, noNaN: true }),
      fc.nat(20),
      pieces,
      (whole, at, cut, piece) => {
        const start = Math.floor(at * whole.length);
        readAll(whole.slice(0, start) + piece + whole.slice(start + cut));
      },
    ),
    runs,
  );
});

test('the ACL parsers handle arbitrary JSON without crashing', () => {
  fc.assert(fc.property(fc.json({ maxDepth: 4 }), readAll), runs);
});
