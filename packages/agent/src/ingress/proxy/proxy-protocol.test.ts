// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseProxyHeader, proxyHeader } from './proxy-protocol.ts';

const signature = '0d0a0d0a000d0a515549540a';
const binary = (hex: string): Buffer => Buffer.from(signature + hex, 'hex');
const client = { address: '192.0.2.1', port: 4_000 };
const local = { address: '192.0.2.2', port: 443 };

test('headers are written as the specification shows them', () => {
  assert.equal(String(proxyHeader('1', client, local)), 'PROXY TCP4 192.0.2.1 192.0.2.2 4000 443\r\n');
  assert.deepEqual(proxyHeader('2', client, local), binary('2111000cc0000201c00002020fa001bb'));
});

test('a header names its client once it is complete, in both versions and families', () => {
  for (const version of ['1', '2'])
    for (const [from, to] of [
      [client, local],
      [{ address: '2001:db8::1', port: 1 }, local],
      [client, { address: '2001:db8::2', port: 1 }],
    ] as const) {
      const header = proxyHeader(version, from, to);
      for (let length = 1; length < header.length; length++)
        assert.equal(parseProxyHeader(header.subarray(0, length)), 'incomplete');
      const parsed = parseProxyHeader(Buffer.concat([header, Buffer.from('GET')]));
      assert.deepEqual(parsed, { length: header.length, client: from });
    }
  assert.deepEqual(parseProxyHeader(binary('20000000')), { length: 16 });
  assert.deepEqual(parseProxyHeader(Buffer.from('PROXY UNKNOWN\r\n')), { length: 15 });
});

test('limit: anything else is invalid, as is a header of more than 4,096 bytes', () => {
  for (const text of [
    'GET / HTTP/1.1\r\n',
    'PROXY TCP4 a.test 192.0.2.2 1 2\r\n',
    `PROXY ${'x'.repeat(200)}`,
  ])
    assert.equal(parseProxyHeader(Buffer.from(text)), 'invalid', text);
  for (const hex of ['21110004c0000201', '1111000c', '21110ff1'])
    assert.equal(parseProxyHeader(binary(hex)), 'invalid', hex);
  assert.equal(parseProxyHeader(binary('21110ff0')), 'incomplete');
});
