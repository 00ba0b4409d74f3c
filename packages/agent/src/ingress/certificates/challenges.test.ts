// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { acmeChallengesFor } from './challenges.ts';

test('the challenges of a host follow from the settings, and a wildcard always needs DNS', () => {
  const none = { DNSHook: '' };
  const hook = { DNSHook: 'https://h' };
  const provider = { DNSHook: '', DNSProvider: 'desec' };
  const chosen = { ...hook, ACMEChallenges: ['tls-alpn-01', 'http-01'] };
  const cases = [
    ['a.example.com', none, '', 'http-01,tls-alpn-01'],
    ['a.example.com', hook, '', 'dns-01,http-01,tls-alpn-01'],
    ['a.example.com', provider, 'tls-alpn-01', 'tls-alpn-01,dns-01,http-01'],
    ['a.example.com', chosen, 'dns-01', 'tls-alpn-01,http-01'],
    ['*.example.com', chosen, 'http-01', 'dns-01'],
    ['*.example.com', none, '', ''],
  ] as const;
  for (const [host, settings, first, expected] of cases)
    assert.equal(acmeChallengesFor(host, settings, first).join(), expected);
});
