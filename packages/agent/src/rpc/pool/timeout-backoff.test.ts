// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maxTimeoutFactor, TimeoutBackoff } from './timeout-backoff.ts';

const servers = ['a', 'b'];

test('one unresponsive server does not change the timeout while another may respond', () => {
  const timeoutBackoff = new TimeoutBackoff();
  for (let call = 0; call < 3; call++) timeoutBackoff.silent('a', servers);
  assert.equal(timeoutBackoff.factor, 1);
});

test('the timeout doubles up to its limit each time all servers time out, until one responds', () => {
  const timeoutBackoff = new TimeoutBackoff();
  const factors = Array.from({ length: 6 }, () => {
    for (const server of servers) timeoutBackoff.silent(server, servers);
    return timeoutBackoff.factor;
  });
  assert.deepEqual(factors, [2, 4, 8, 16, maxTimeoutFactor, maxTimeoutFactor]);
  timeoutBackoff.answered();
  assert.equal(timeoutBackoff.factor, 1);
});
