// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maxPatienceFactor, Patience } from './timeout-backoff.ts';

const servers = ['a', 'b'];

test('one silent server changes nothing while another may answer', () => {
  const patience = new Patience();
  for (let call = 0; call < 3; call++) patience.silent('a', servers);
  assert.equal(patience.factor, 1);
});

test('the wait doubles each time all were silent, up to its limit, until one answers', () => {
  const patience = new Patience();
  const factors = Array.from({ length: 6 }, () => {
    for (const server of servers) patience.silent(server, servers);
    return patience.factor;
  });
  assert.deepEqual(factors, [2, 4, 8, 16, maxPatienceFactor, maxPatienceFactor]);
  patience.answered();
  assert.equal(patience.factor, 1);
});
