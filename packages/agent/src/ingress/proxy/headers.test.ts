// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { must, parseCidr } from '#base';
import { forwardedOrigin } from './headers.ts';

test("a client behind a trusted proxy never gets that proxy's address, however its entry is written", () => {
  const trusted = [must(parseCidr('10.0.0.0/24'), 'network')];
  const expected = {
    '203.0.113.9:5678': '203.0.113.9',
    '[2001:db8::1]:443': '2001:db8::1',
    '[2001:db8::1]': '2001:db8::1',
    '10.0.0.9, 203.0.113.9:1, 10.0.0.2:80': '203.0.113.9',
    '10.0.0.9, hidden': 'unknown',
    '': '10.0.0.1',
  };
  for (const [header, client] of Object.entries(expected)) {
    const peer = { address: '10.0.0.1', isSecure: false };
    assert.equal(forwardedOrigin(peer, { 'x-forwarded-for': header }, trusted).address, client, header);
  }
});
