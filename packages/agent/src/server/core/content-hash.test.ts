// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { contentHash } from './content-hash.ts';

test('the hash covers only user-supplied fields, and ignores key order', () => {
  const hash = contentHash({ Name: 'a', Meta: { x: '1', y: '2' } });
  assert.equal(Buffer.from(hash, 'base64').length, 32);
  assert.equal(
    contentHash({ Meta: { y: '2', x: '1' }, Name: 'a', ModifyIndex: 7, CreateIndex: 1, Hash: 'z' }),
    hash,
  );
  assert.notEqual(contentHash({ Name: 'a', Meta: { x: '1', y: '3' } }), hash);
  assert.notEqual(contentHash({ Name: 'a', Meta: null }), hash);
  assert.notEqual(contentHash({ l: ['a', 'b'] }), contentHash({ l: ['b', 'a'] }));
});
