// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maxServiceMetaLength, serviceSizeProblem } from './size.ts';

test('the meta and the tagged addresses of a service are limited together', () => {
  const TaggedAddresses = { lan: '192.0.2.1' };
  const room = maxServiceMetaLength - JSON.stringify([{ a: '' }, TaggedAddresses]).length;
  const problemOf = (length: number) =>
    serviceSizeProblem({ Tags: null, Meta: { a: 'x'.repeat(length) }, TaggedAddresses });
  assert.equal(problemOf(room), undefined);
  assert.match(problemOf(room + 1) ?? '', /at most 262144 characters together/);
});
