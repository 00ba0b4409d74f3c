// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VolumeDrain, zero } from '@serai/api';
import { aclCluster } from '#testing';
import { stampNow } from '../core/stamp.ts';
import { startOperation } from '../operations/start.ts';
import { volumeDrain } from './drain.ts';

test('a drain is visible only to those who may see its volumes', async (t) => {
  const { cluster, root, value, token } = await aclCluster(t);
  const { context } = cluster.server;
  await value(root, 'PUT /v1/acl/policy/nodes', { Name: 'nodes', Rules: 'node { policy = "write" }' });
  await value(root, 'PUT /v1/acl/policy/shop', {
    Name: 'shop',
    Rules: 'namespace "shop" { capabilities = ["host-volume-read"] }',
  });
  const args = { Drain: zero(VolumeDrain), VolumeIDs: [], Namespaces: ['shop'], Ignored: [] };
  const request = { kind: volumeDrain, namespace: '', description: 'drain', locks: [], args, by: null };
  await context.writes.write('test', (tx) => startOperation(tx, request, stampNow(context)));
  const seen = async (...policies: string[]) =>
    (await value<unknown[]>((await token(...policies)).SecretID, 'GET /v1/operations')).length;
  assert.deepEqual([await seen('nodes'), await seen('nodes', 'shop')], [0, 1]);
});
