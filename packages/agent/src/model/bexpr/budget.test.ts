// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compileFilter } from './filter.ts';

test('nested quantifiers exhaust the step budget, and the next request gets a new budget', () => {
  const text = `${'any Tags as t { '.repeat(8)}ID == "no"${' }'.repeat(8)}`;
  assert.throws(() => compileFilter(text)({ ID: 'a', Tags: new Array(100).fill('x') }), /needs more than/);
  assert.equal(compileFilter(text)({ ID: 'a', Tags: ['x'] }), false);
});

test('the step budget is shared by all objects in a request', () => {
  const filter = compileFilter('ID matches "x.{900}"');
  const object = { ID: 'a'.repeat(1_000) };
  assert.equal(filter(object), false);
  assert.throws(() => new Array(100).fill(object).filter(filter), /needs more than/);
});

test('an ordinary filter works on any number of objects', () => {
  const filter = compileFilter('Status == "dead" or ID matches "^web-[0-9a-f]+"');
  const object = { Status: 'running', ID: '0d2f3c1e-5a4b-4c6d-8e7f-9a0b1c2d3e4f' };
  assert.deepEqual(new Array(100_000).fill(object).filter(filter), []);
});

test('the patterns of a filter share one size limit', () => {
  assert.doesNotThrow(() => compileFilter('ID matches ".{1000}"'));
  assert.throws(() => compileFilter(new Array(20).fill('ID matches ".{1000}"').join(' or ')), /too large/);
});
