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
    '::ffff:203.0.113.9': '203.0.113.9',
    '10.0.0.9, hidden': 'unknown',
    '203.0.113.9,': '203.0.113.9',
    '203.0.113.9, , 10.0.0.2': '203.0.113.9',
    '': '10.0.0.1',
  };
  for (const [header, client] of Object.entries(expected)) {
    const peer = { address: '10.0.0.1', isSecure: false };
    assert.equal(forwardedOrigin(peer, { 'x-forwarded-for': header }, trusted).address, client, header);
  }
});

test("the first entry of a trusted proxy's X-Forwarded-Proto decides whether a request is secure", () => {
  const expected = {
    HTTPS: true,
    'https, http': true,
    'https,https': true,
    'http, https': false,
    wss: true,
    ws: false,
    httpsx: false,
    '': false,
  };
  for (const [header, isSecure] of Object.entries(expected)) {
    const peer = { address: '10.0.0.1', isSecure: !isSecure };
    assert.equal(forwardedOrigin(peer, { 'x-forwarded-proto': header }, []).isSecure, isSecure, header);
  }
});
