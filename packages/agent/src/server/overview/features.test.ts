// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ACLTokenResponse, make, SentinelPolicy } from '@serai/api';
import { aclCluster, mockJob } from '#testing';

test('a feature is in use once it has an object that the token may see', async (t) => {
  const { cluster, root, value } = await aclCluster(t);
  const featuresOf = (token: string): Promise<string[]> =>
    value<string[]>(token, 'GET /v1/operator/features');
  const tokenWith = async (Name: string, Rules: string): Promise<string> => {
    await value(root, `PUT /v1/acl/policy/${Name}`, { Name, Rules });
    const body = { Type: 'client', Policies: [Name] };
    return (await value<ACLTokenResponse>(root, 'PUT /v1/acl/token', body)).SecretID;
  };
  assert.deepEqual(await featuresOf(root), []);

  await value(root, 'PUT /v1/namespace/other', { Name: 'other' });
  await cluster.register(mockJob({ Namespace: 'other' }), { AuthToken: root });
  await cluster.server.context.writes.write('add objects', (tx) => {
    tx.put('sentinelPolicies', make(SentinelPolicy, { Name: 'policy' }));
    tx.put('kvPairs', { Key: 'key' } as never);
    tx.put('notifyTargets', { Name: 'target' } as never);
    tx.put('gitSources', { Namespace: 'other', Name: 'source' } as never);
  });
  assert.deepEqual(await featuresOf(root), [
    'git-sources',
    'jobs',
    'kv',
    'namespaces',
    'notifications',
    'sentinel',
  ]);
  const lister = await tokenWith('lister', 'namespace "other" { capabilities = ["list-jobs"] }');
  assert.deepEqual(await featuresOf(lister), []);
  assert.deepEqual(await featuresOf(await tokenWith('own', 'namespace "default" { policy = "write" }')), []);
  assert.deepEqual(await featuresOf(await tokenWith('other', 'namespace "other" { policy = "read" }')), [
    'git-sources',
    'jobs',
  ]);
});
