// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { must } from '#base';
import { aclCluster } from '#testing';
import { eventFilter } from './event-filter.ts';

test('variable events have no items or lock ID, mark deletions, and skip re-encryption', async (t) => {
  const { cluster, value, ask, root } = await aclCluster(t);
  const { events, keyring } = cluster.server.context;
  const filter = eventFilter({ Variable: ['app'] }, { visible: () => true, view: () => '' });
  const subscription = must(events, 'broker').subscribe(filter, 0);
  const next = () =>
    JSON.stringify(subscription.take()?.events.map((event) => [event.type, event.payload()]));
  await value(root, 'PUT /v1/var/app', { Items: { password: 'hunter2' } });
  const [Variable] = await value<object[]>(root, 'GET /v1/vars');
  assert.deepEqual(JSON.parse(next()), [['VariableUpdated', { Variable }]]);
  await keyring.rotate({ full: true });
  assert.equal(next(), undefined);
  await ask(root, 'DELETE /v1/var/app');
  assert.deepEqual(JSON.parse(next()), [['VariableUpdated', { Variable, Deleted: true }]]);
  await value(root, 'PUT /v1/var/app?lock-acquire', { Lock: { TTL: '15s', LockDelay: '15s' } });
  assert.match(next(), /"Lock":\{"ID":""/);
});
