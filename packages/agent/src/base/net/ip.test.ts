// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { must } from '../errors.ts';
import { cidrContains, formatIp, parseCidr, parseIp, unmapIp } from './ip.ts';

const ip = (text: string): Uint8Array => must(parseIp(text), text);

test('addresses are parsed and formatted in canonical form', () => {
  const rows: [string, string][] = [
    ['10.0.200.255', '10.0.200.255'],
    ['::', '::'],
    ['2001:0DB8:0:0:1:0:0:1', '2001:db8::1:0:0:1'],
    ['1:0:0:2:0:0:0:3', '1:0:0:2::3'],
    ['1:2:3:4:5:6:7::', '1:2:3:4:5:6:7:0'],
    ['fe80::1%br-0.5', 'fe80::1'],
    ['::ffff:1.2.3.4', '::ffff:102:304'],
    ['::1.2.3.4', '::102:304'],
  ];
  for (const [text, expected] of rows) assert.equal(formatIp(ip(text)), expected);
  assert.equal(formatIp(ip('fd00::1'), { expanded: true }), 'fd00:0:0:0:0:0:0:1');
});

test('octal, hexadecimal, short and malformed addresses are rejected', () => {
  const ipv4 = ['010.0.0.1', '0x7f.0.0.1', '127.1', '2130706433', '1.2.3.256', '1.2.3.4.', ' 1.2.3.4'];
  for (const text of [...ipv4, '', 'db', '::ffff:0x7f.0.0.1', '::ffff:010.0.0.1', '1::2::3', '[::1]'])
    assert.equal(parseIp(text), undefined, text);
});

test('only IPv4-mapped addresses are unmapped', () => {
  assert.equal(formatIp(unmapIp(ip('::ffff:1.2.3.4'))), '1.2.3.4');
  assert.equal(unmapIp(ip('::1.2.3.4')).length, 16);
});

test('a network needs a decimal prefix that fits its family', () => {
  for (const text of ['10.0.0.0/', '10.0.0.0/33', '10.0.0.0/0x8', '10.0.0.0/8/9', '::/129', '/8', '10/8'])
    assert.equal(parseCidr(text, { prefixOptional: true }), undefined, text);
  assert.equal(parseCidr('10.0.0.1'), undefined);
  assert.equal(parseCidr('10.0.0.1', { prefixOptional: true })?.prefix, 32);
});

test('a network contains the addresses with its prefix, across families only on request', () => {
  const rows: [network: string, address: string, strict: boolean, mapped: boolean][] = [
    ['172.16.0.0/12', '172.31.255.255', true, true],
    ['172.16.0.0/12', '172.32.0.0', false, false],
    ['10.9.9.9/8', '10.0.0.1', true, true],
    ['10.0.0.1/32', '10.0.0.0', false, false],
    ['0.0.0.0/0', '255.0.0.1', true, true],
    ['fc00::/7', 'fd00::1', true, true],
    ['fc00::/7', 'fe00::1', false, false],
    ['0.0.0.0/0', '::1', false, false],
    ['10.0.0.0/8', '::ffff:10.0.0.1', false, true],
    ['10.0.0.0/8', '::10.0.0.1', false, false],
    ['::/0', '10.0.0.1', false, true],
  ];
  for (const [text, address, ...expected] of rows) {
    const network = must(parseCidr(text), text);
    const found = [false, true].map((mapIpv4) => cidrContains(network, ip(address), { mapIpv4 }));
    assert.deepEqual(found, expected, `${text} ${address}`);
  }
});
