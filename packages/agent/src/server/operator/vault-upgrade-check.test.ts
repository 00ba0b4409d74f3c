// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Vault } from '@serai/api';
import { upsertJob } from '#state';
import { aclCluster, mockJob, mockTask, mockTaskGroup } from '#testing';

test('the Vault upgrade check needs operator:read, and read-job where it would list a job', async (t) => {
  const { cluster, root, ask, value, token } = await aclCluster(t);
  const job = mockJob({ TaskGroups: [mockTaskGroup({ Tasks: [mockTask({ Vault: make(Vault, {}) })] })] });
  await cluster.server.context.writes.write('test', (tx) => upsertJob(tx, { job }));
  const policies = { operator: 'operator', jobs: 'namespace "default"', other: 'namespace "other"' };
  for (const [Name, block] of Object.entries(policies))
    await value(root, `PUT /v1/acl/policy/${Name}`, { Name, Rules: `${block} { policy = "read" }` });
  const statusWith = async (...names: string[]) => {
    const { SecretID } = await token(...names);
    return (await ask(SecretID, 'GET /v1/operator/upgrade-check/vault-workload-identity')).status;
  };
  assert.equal(await statusWith('jobs'), 403);
  assert.equal(await statusWith('operator', 'other'), 403);
  assert.equal(await statusWith('operator', 'jobs'), 200);
});
