// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { aclCluster } from '#testing';
import { describeAffected, recentLeftovers } from './dependents.ts';

// maxNamedDependents
test('a preview names 20 dependents of a kind, and counts the rest', () => {
  const jobs = Array.from({ length: 22 }, (_, n) => ({ what: 'job', fate: 'kept', label: `j${n}` }) as const);
  assert.match(describeAffected(jobs).join(), /^job: j0, .*, j19 and 2 more$/);
});

// maxAuditedDeletions
test('the audit checks the last 50 deleted objects', async (t) => {
  const { cluster, root, value, token } = await aclCluster(t);
  const names = Array.from({ length: 51 }, (_, n) => `p${n}`);
  for (const Name of names) {
    await value(root, `PUT /v1/acl/policy/${Name}`, { Name, Rules: 'node { policy = "read" }' });
    await token(Name);
    await value(root, `DELETE /v1/acl/policy/${Name}`);
  }
  assert.deepEqual(
    recentLeftovers(cluster.state).map(({ object }) => object),
    names.slice(1).map((name) => `policy ${name}`),
  );
});
