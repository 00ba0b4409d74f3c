// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NotifyTargetSpec } from '@serai/api';
import { checkTargetSpec } from './target.ts';

const check = (fields: Partial<NotifyTargetSpec>) => checkTargetSpec('ops', make(NotifyTargetSpec, fields));

test('a URL has at most 2048 characters', () => {
  const URL = 'https://x.test/'.padEnd(2_048, 'a');
  assert.equal(check({ URL }).URL, URL);
  assert.throws(() => check({ URL: `${URL}a` }), { code: 'invalid', message: /at most 2048/ });
});

test('the lists of recipients and namespaces have at most 50 entries each', () => {
  const mail = { URL: 'smtp://x.test', From: 'serai@x.test', To: ['ops@x.test'] };
  for (const [key, suffix] of [
    ['To', '@x.test'],
    ['Namespaces', ''],
  ] as const) {
    const withEntries = (length: number) =>
      check({ ...mail, [key]: Array.from({ length }, (_, i) => `n${i}${suffix}`) });
    assert.equal(withEntries(50)[key]?.length, 50);
    assert.throws(() => withEntries(51), /at most 50 recipients and as many namespaces/, key);
  }
});

test('a ping takes an HTTP URL, and no namespaces', () => {
  const ping = { URL: 'https://monitor.test/id', Format: 'ping' };
  assert.equal(check(ping).Format, 'ping');
  assert.throws(() => check({ ...ping, Namespaces: ['shop'] }), /takes no namespaces/);
  assert.throws(() => check({ ...ping, URL: 'smtp://x.test' }), /the email format/);
});

test('credentials go over plain HTTP only to loopback', () => {
  for (const login of ['ops:secret@', ':token@', 'token@']) {
    assert.throws(() => check({ URL: `http://${login}x.test/` }), /unencrypted: use https/);
    for (const URL of [`https://${login}x.test/`, `http://${login}127.0.0.1/`]) assert.ok(check({ URL }));
  }
  assert.ok(check({ URL: 'http://x.test/' }));
});
