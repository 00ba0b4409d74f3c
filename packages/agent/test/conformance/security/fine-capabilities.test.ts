// SPDX-License-Identifier: MPL-2.0
// Each fine-grained capability allows exactly the calls that it allows in Nomad 1.11.3, which has no `audit-read`.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError } from '#base';
import { serverEndpoints } from '#server';
import { argsFor, region } from './region.ts';

const opens: Readonly<Record<string, readonly string[]>> = {
  'register-job': ['Job.Register'],
  'plan-job': ['Job.Plan'],
  'revert-job': ['Job.Revert'],
  'stable-job': ['Job.Stable'],
  'evaluate-job': ['Job.Evaluate'],
  'tag-job-version': ['Job.TagVersion'],
  'force-periodic-job': ['Periodic.Force'],
  'fail-deployment': ['Deployment.Fail'],
  'pause-deployment': ['Deployment.Pause'],
  'promote-deployment': ['Deployment.Promote'],
  'unblock-deployment': ['Deployment.Unblock'],
  'set-alloc-health-deployment': ['Deployment.SetAllocHealth'],
  'delete-service-registration': ['ServiceRegistration.DeleteByID'],
  'audit-read': ['Audit.Search', 'Audit.Verify', 'Posture.Credentials', 'ACL.Who', 'ACL.GetRefusal'],
  'keyring-read': ['Keyring.List'],
  'keyring-rotate': ['Keyring.Rotate'],
  'keyring-delete': ['Keyring.Delete'],
  'deregister-job': ['Job.Deregister'],
  'purge-job': ['Job.Deregister', 'purge'],
};

test('a fine-grained capability allows its own call and no other', async (t) => {
  const { cluster, token } = await region(t);
  const methods = new Map(serverEndpoints(cluster.server.context).map(({ method }) => [method.name, method]));
  const allowedBy = async (rules: string): Promise<string[]> => {
    const as = { objects: 'own', namespace: 'own', token: await token(rules) };
    const allowed: string[] = [];
    for (const name of new Set(Object.values(opens).flat())) {
      const method = methods.get(name === 'purge' ? 'Job.Deregister' : name) ?? assert.fail(name);
      const status = await cluster
        .call(method, { ...(argsFor(method, as) as object), Purge: name === 'purge' } as never)
        .then(
          () => 200,
          (error: unknown) => AppError.from(error).status,
        );
      if (status !== 403) allowed.push(name);
    }
    return allowed;
  };
  for (const [capability, expected] of Object.entries(opens)) {
    const block = /^(keyring|audit)-/.test(capability) ? 'operator' : 'namespace "own"';
    assert.deepEqual(await allowedBy(`${block} { capabilities = ["${capability}"] }`), expected, capability);
  }
  assert.deepEqual(await allowedBy('namespace "other" { capabilities = ["register-job", "purge-job"] }'), []);
  assert.deepEqual(await allowedBy('operator { policy = "write" }'), []);
});
