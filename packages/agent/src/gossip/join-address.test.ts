// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { canonicalIp, ipBytes, ipFromBytes } from './codec/address.ts';
import { parseJoinAddress } from './join-address.ts';

test('join addresses are parsed in their common formats', () => {
  const read = (text: string): string => {
    const { host, port } = parseJoinAddress(text, 4648);
    return `${host} ${port}`;
  };
  assert.equal(read('10.0.0.1'), '10.0.0.1 4648');
  assert.equal(read(' host.example:99 '), 'host.example 99');
  assert.equal(read('::1'), '::1 4648');
  assert.equal(read('[fe80::1]:5'), 'fe80::1 5');
  assert.equal(read('name.global/10.0.0.1:7'), '10.0.0.1 7');
  for (const wrong of ['', ':5', 'a:b', 'a:70000', 'a:0', 'provider=aws tag_key=x'])
    assert.throws(() => parseJoinAddress(wrong, 4648), /is not an address|cloud auto-join/, wrong);
});

test('each IP address has one canonical form', () => {
  for (const [text, normal] of [
    ['10.0.0.1', '10.0.0.1'],
    ['::ffff:10.0.0.1', '10.0.0.1'],
    ['FE80:0:0::1%eth0', 'fe80::1'],
    ['2001:db8:0:0:1:0:0:1', '2001:db8::1:0:0:1'],
    ['::', '::'],
  ] as const) {
    assert.equal(canonicalIp(text), normal);
    assert.equal(ipFromBytes(ipBytes(normal)), normal);
  }
  assert.throws(() => ipBytes('host'), /no IP address/);
});
