// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { httpAccess } from './http-access.ts';

const far = '192.0.2.9';

test('blocked endpoints are denied to everyone, and all others are served', () => {
  const admit = httpAccess({ blocked: ['/v1/agent'], writers: [] });
  assert.throws(() => admit({ path: '/v1/agent/self', writes: false, from: '127.0.0.1' }), /is blocked/);
  admit({ path: '/v1/kv/:key', writes: true, from: far });
});

test('only the allowed networks can write, and everyone can read', () => {
  const admit = httpAccess({ blocked: [], writers: ['127.0.0.0/8'] });
  admit({ path: '/v1/kv/:key', writes: true, from: '::ffff:127.0.0.1' });
  admit({ path: '/v1/kv/:key', writes: false, from: far });
  assert.throws(() => admit({ path: '/v1/kv/:key', writes: true, from: far }), /Access is restricted/);
  assert.throws(() => httpAccess({ blocked: [], writers: ['here'] }), /"here" is not a network/);
});
