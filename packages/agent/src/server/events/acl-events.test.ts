// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { aclCluster } from '#testing';
import { eventJson, eventsOf } from './events-of.ts';

test('ACL changes are published without secrets', async (t) => {
  const { cluster, value, root } = await aclCluster(t);
  const told: string[] = [];
  const seen: string[] = [];
  cluster.server.context.store.onCommit(({ operations, snapshot }) => {
    for (const event of eventsOf(operations ?? [], snapshot)) {
      told.push(`${event.topic} ${event.type}`);
      seen.push(JSON.stringify(eventJson(event, snapshot.index)));
    }
  });
  const token = await value<{ AccessorID: string; SecretID: string }>(root, 'PUT /v1/acl/token', {
    Type: 'management',
  });
  await value(root, 'PUT /v1/acl/policy/a', { Name: 'a', Rules: '' });
  await value(root, `DELETE /v1/acl/token/${token.AccessorID}`);
  assert.deepEqual(told, [
    'ACLToken ACLTokenUpserted',
    'ACLPolicy ACLPolicyUpserted',
    'ACLToken ACLTokenDeleted',
  ]);
  assert.ok(!seen.join().includes(token.SecretID) && !seen.join().includes('SecretHash'));
});
