// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { indentationOf } from './setup.ts';

test('a new line is indented to match its block', () => {
  assert.equal(indentationOf('job "web" {', ''), 2);
  assert.equal(indentationOf('  group "a" { # all', ''), 4);
  assert.equal(indentationOf('    count = 3', ''), 4);
  assert.equal(indentationOf('    count = 3', '}'), 2);
  assert.equal(indentationOf('  group "a" {', '}'), 2);
  assert.equal(indentationOf('\tcount = 3', ''), 2);
  assert.equal(indentationOf('', '}'), 0);
});
