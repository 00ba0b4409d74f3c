// SPDX-License-Identifier: MPL-2.0
// Which versions of a job are confined when an operator and a deployer take turns.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Apply_Run,
  ApplyObject,
  ApplyRequest,
  DriverInfo,
  featureAttribute,
  make,
  Project_Release,
} from '@serai/api';
import { aclCluster, mockNode, mockProjectJob, TestProject } from '#testing';
import { rawExecExposures } from '../acl/raw-exec.ts';

async function start(t: TestContext) {
  const { cluster, root, value, token } = await aclCluster(t);
  await cluster.server.context.writes.write('setup', (tx) =>
    tx.put('schedulerConfig', { ...tx.schedulerConfig(), ConfineTenants: true }),
  );
  const Rules =
    'namespace "default" {\npolicy = "write"\nvariables {\npath "*" { capabilities = ["read", "write"] }\n}\n}';
  await value(root, 'PUT /v1/acl/policy/deploy', { Name: 'deploy', Rules });
  const run = (as: string, Job: object) => value(as, 'PUT /v1/jobs', { Job });
  return { cluster, root, value, run, deployer: (await token('deploy')).SecretID };
}

const EnabledTaskDrivers = ['*', 'raw_exec'];

const specOf = (Driver: string, User = '') => ({
  ID: 'app',
  TaskGroups: [{ Name: 'g', Tasks: [{ Name: 't', Driver, User, Config: { command: '/bin/true' } }] }],
});

test("an operator's submission of the same file ends the confinement of an exec job", async (t) => {
  const { cluster, root, run, deployer } = await start(t);
  await run(deployer, specOf('exec'));
  assert.ok(cluster.job('app').ConfinedAs);
  await run(root, specOf('exec'));
  assert.equal(cluster.job('app').ConfinedAs, undefined);
});

test("an operator's apply of an unchanged file keeps it confined after an account is revoked", async (t) => {
  const { cluster, root, value, run, deployer } = await start(t);
  const allow = (...AllowedUsers: string[]) =>
    value(root, 'PUT /v1/namespace/default', {
      Name: 'default',
      Capabilities: { AllowedUsers, EnabledTaskDrivers },
    });
  const Spec = specOf('raw_exec', 'app');
  await allow('app');
  await run(deployer, Spec);
  assert.deepEqual(cluster.job('app').ConfinedUsers, ['app']);
  await allow('other');
  const Apply = make(ApplyRequest, {
    Source: 'test',
    Objects: [make(ApplyObject, { Kind: 'job', Path: 'a', Spec })],
  });
  await cluster.call(Apply_Run, { Apply, Namespace: 'default', AuthToken: root });
  const { ConfinedAs, ConfinedUsers } = cluster.job('app');
  assert.deepEqual([Boolean(ConfinedAs), ConfinedUsers], [true, undefined]);
});

test('an unconfined version that a deployer can revert to is reported until it is purged', async (t) => {
  const { cluster, root, value, run, deployer } = await start(t);
  const Drivers = { raw_exec: make(DriverInfo, { Detected: true, Healthy: true }) };
  const node = mockNode({ Drivers, Status: 'down', Attributes: featureAttribute('confinedRawExec') });
  await cluster.server.context.writes.write('setup', (tx) => tx.put('nodes', node));
  const reported = () => rawExecExposures(cluster.state, 0).map(({ remainingJobs }) => remainingJobs);
  await run(root, specOf('raw_exec'));
  await run(deployer, specOf('exec'));
  assert.deepEqual(reported(), [['app']]);
  await value(root, 'DELETE /v1/job/app?purge=true');
  await value(root, 'PUT /v1/namespace/default', { Name: 'default', Capabilities: { EnabledTaskDrivers } });
  await run(deployer, specOf('raw_exec'));
  assert.deepEqual(reported(), []);
});

test("a deployer needs raw_exec by name in its namespace, even on a node that can't confine it", async (t) => {
  const { cluster, root, value, run, deployer } = await start(t);
  const Drivers = { raw_exec: make(DriverInfo, { Detected: true, Healthy: true }) };
  const node = mockNode({ Drivers, Status: 'down', Attributes: {} });
  await cluster.server.context.writes.write('setup', (tx) => tx.put('nodes', node));
  const enable = (EnabledTaskDrivers: string[]) =>
    value(root, 'PUT /v1/namespace/default', { Name: 'default', Capabilities: { EnabledTaskDrivers } });
  for (const drivers of [[], ['*'], ['raw*']]) {
    await enable(drivers);
    await assert.rejects(run(deployer, specOf('raw_exec')), /doesn't allow it in confined jobs/);
    assert.deepEqual(rawExecExposures(cluster.state, 0), []);
  }
  await enable(EnabledTaskDrivers);
  await run(deployer, specOf('raw_exec'));
  assert.equal(rawExecExposures(cluster.state, 0).length, 1);
});

test("a queued release is confined by what it changes in its turn, and a rollback restores the operator's", async (t) => {
  const { cluster, root, deployer } = await start(t);
  const project = await new TestProject(cluster).addNode();
  const submit = (AuthToken: string, code: string) =>
    cluster.call(Project_Release, {
      Job: mockProjectJob(code),
      Items: { web__KEY: 'a' },
      Options: {},
      AuthToken,
    });
  await project.ends(submit(root, 'one'));
  await project.ends(submit(deployer, 'one'));
  assert.equal(cluster.job('shop').ConfinedAs, undefined);
  await project.ends(submit(deployer, 'bad'), 'failed');
  assert.equal(cluster.job('shop').ConfinedAs, undefined);
  const queued = [submit(deployer, 'two'), submit(deployer, 'one')];
  for (const each of queued) await project.ends(each);
  assert.ok(cluster.job('shop').ConfinedAs);
});
