// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolvConf } from './resolv-conf.ts';

const host =
  'search a.example b.example\r\nnameserver 192.0.2.1 # first\nnameserver 127.0.0.1\noptions ndots:2\n';

test("the host's nameservers are inherited, except loopback addresses", () => {
  const apart = resolvConf({ host, upstream: '', wanted: null, isIsolated: true });
  assert.equal(apart.text, 'search a.example b.example\nnameserver 192.0.2.1\noptions ndots:2\n');
  const same = resolvConf({ host, upstream: '', wanted: null, isIsolated: false });
  assert.match(same.text, /nameserver 127\.0\.0\.1\n/);
});

test('a loopback stub resolver is replaced by its upstream servers, or reported if it has none', () => {
  const stub = { host: 'nameserver 127.0.0.53\nsearch .\n', wanted: null, isIsolated: true };
  const upstream = 'nameserver 192.0.2.7\nnameserver 2001:db8::7\n';
  assert.equal(resolvConf({ ...stub, upstream }).text, upstream);
  assert.deepEqual(resolvConf({ ...stub, upstream: '' }), { text: '', lost: ['127.0.0.53'] });
});

test("the group's DNS settings override the host's field by field", () => {
  const wanted = { Servers: ['127.0.0.1'], Searches: [], Options: ['rotate'] };
  const { text, lost } = resolvConf({ host, upstream: '', wanted, isIsolated: true });
  assert.equal(text, 'search a.example b.example\nnameserver 127.0.0.1\noptions rotate\n');
  assert.deepEqual(lost, [], 'a resolver of the group itself');
});
