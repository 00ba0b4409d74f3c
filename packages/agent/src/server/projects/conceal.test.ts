// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type ACLTokenResponse,
  Ingress_GetView,
  Ingress_Status,
  type Job,
  Job_Deregister,
  Job_RunTask,
  make,
  Project_Down,
  Project_Release,
  Project_Rollback,
  Project_Run,
  ServiceRun,
  Variables_Read,
} from '@serai/api';
import { must } from '#base';
import { servedIngressRoutes } from '#ingress';
import { concealRoutes, itemUses, withCounts } from '#model';
import { postureReport } from '#posture';
import { aclCluster, mockProjectJob, TestCluster, TestProject, until } from '#testing';
import { auditInputFromState } from '../posture/cluster-facts.ts';
import { exposedValues } from '../posture/exposed-values.ts';

const JobID = 'shop';
const users = (name: string): string => `${name}:$2b$04$${'a'.repeat(53)}`;

function published(login: string, host = 'shop.test'): Job {
  const Tags = [
    `ingress.host=${host}`,
    'ingress.tls=off',
    'ingress.middlewares=login',
    `ingress.middleware.login.basicauth.users=${login}`,
  ];
  const Services = [{ Name: 'web', Provider: 'nomad', PortLabel: 'http', Tags }];
  return mockProjectJob('one', { web: { Services, Networks: [{ DynamicPorts: [{ Label: 'http' }] }] } });
}

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode({ 'serai.ingress': 'true' });

  /** Returns the users that an ingress node gets for a host, or why its route is closed. */
  const login = async (host = 'shop.test'): Promise<string> => {
    const find = async () => {
      await cluster.clock.advance(60);
      const { View } = await cluster.call(Ingress_GetView, { NodeID: must(cluster.nodes[0], 'node').id });
      return servedIngressRoutes(View).find(({ Host }) => Host === host);
    };
    await until(async () => (await find()) !== undefined, host);
    const { Closed, Policy } = must(await find(), host);
    return Closed ?? Policy.Middlewares?.[0]?.Options?.['users'] ?? '';
  };
  const release = (name: string): Promise<string> => project.ends(project.submit(published(users(name))));
  return { cluster, project, login, release };
}

test("a route's users leave its tags with the next release, and no instance restarts", async (t) => {
  const { cluster, project, login, release } = await start(t);
  await project.release('one');
  await project.allowVariables(false);
  assert.match(await project.ends(project.submit(published(users('HUSH'))), 'failed'), /is exhausted/);
  assert.doesNotMatch(JSON.stringify(cluster.state.jobVersions('default', JobID)), /HUSH/);

  await project.allowVariables(true);
  await cluster.register(published(users('HUSH')));
  await project.idle();
  assert.match(JSON.stringify(cluster.state.job('default', JobID)), /HUSH/);
  const before = cluster.live(JobID).map(({ ID }) => ID);

  const exposure = () =>
    postureReport({
      ...auditInputFromState(cluster.state),
      agents: [],
      silent: [],
      region: 'global',
      nowMs: 0,
    }).Findings?.find(({ Check }) => Check === 'compose-secrets');
  assert.equal(exposure()?.Severity, 'low', 'an upgrade must not fail the audit');
  assert.equal(exposure()?.What, 'its tags show login.basicauth.users');

  await release('HUSH');
  assert.equal(exposure()?.What, 'its earlier versions show login.basicauth.users');

  assert.doesNotMatch(JSON.stringify([cluster.live(JobID), await cluster.call(Ingress_Status, {})]), /HUSH/);
  assert.deepEqual(
    cluster.live(JobID).map(({ ID }) => ID),
    before,
  );
  assert.equal(await login(), users('HUSH'));
});

test('a token without variables stores and purges the values of its release, and no other item', async (t) => {
  const { cluster, root, value } = await aclCluster(t);
  await value(root, 'PUT /v1/acl/policy/jobs', {
    Name: 'jobs',
    Rules: 'namespace "default" { policy = "write" }',
  });
  const { SecretID: AuthToken } = await value<ACLTokenResponse>(root, 'PUT /v1/acl/token', {
    Type: 'client',
    Policies: ['jobs'],
  });
  const Job = withCounts(published(users('HUSH')), () => 0);
  const Items = { web__KEY: 'a' };
  const ends = async (started: Promise<{ Operation: { ID: string } }>): Promise<void> => {
    const { ID } = (await started).Operation;
    const status = () => cluster.state.get('operations', ID)?.Status;
    await cluster.until(() => status() === 'succeeded', 120_000, 500);
  };
  const release = () => ends(cluster.call(Project_Release, { Job, Items, AuthToken }));
  const purge = () => ends(cluster.call(Project_Down, { JobID, Purge: true, AuthToken }));
  const Path = 'nomad/jobs/shop';

  await release();
  assert.doesNotMatch(JSON.stringify(cluster.state.job('default', JobID)), /HUSH/);
  await assert.rejects(cluster.call(Variables_Read, { Path, AuthToken }), /denied/i);
  await purge();
  assert.equal(cluster.state.count('variables'), 0);

  await value(root, `PUT /v1/var/${Path}`, { Items: { own: 'x' } });
  await release();
  await assert.rejects(purge(), /denied/i);
});

test("a route's users follow releases, rollbacks and edits, and invalid ones close it", async (t) => {
  const { cluster, project, login, release } = await start(t);
  await release('ann');
  await release('bob');
  assert.equal(await login(), users('bob'));

  await project.ends(cluster.call(Project_Rollback, { JobID }));
  assert.equal(await login(), users('ann'));

  const name = must(
    Object.keys(await project.items()).find((key) => key.startsWith('Ingress_web_login_users')),
    'item',
  );
  const edited = async (value: string): Promise<string> => {
    await project.patch({ [name]: value });
    await project.idle();
    return await login();
  };
  assert.equal(await edited(users('eve')), users('eve'));
  assert.match(await edited('no hash'), /invalid for the middleware login.* -out=none/);
  assert.match(await edited(''), /invalid for the middleware login/);
});

test("another job's route can't read a project's items", async (t) => {
  const { cluster, login, release } = await start(t);
  await release('ann');
  await cluster.register({
    ...concealRoutes(published(users('ann'), 'other.test'), '').job,
    ID: 'other',
    Meta: null,
  });
  assert.match(await login('other.test'), /of the variable nomad\/jobs\/other is missing/);
});

test('two services share a route although each has its own item', async (t) => {
  const { project, login } = await start(t);
  const job = published(users('ann'));
  const web = must(job.TaskGroups?.[0], 'group');
  await project.ends(project.submit({ ...job, TaskGroups: [web, { ...web, Name: 'green' }] }));
  assert.equal(await login(), users('ann'));
});

test('a job file that writes a secret tag in another way is not kept', () => {
  assert.equal(concealRoutes(published(users('ann')), `locals { users = "${users('ann')}" }`).source, '');
});

test('concurrent runs have their own variables, which users never see, and which go after the runs', async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one');

  const runs = new Map<string, string>();
  // The service `side` has no template of its own.
  for (const Service of ['web', 'side']) {
    const Run = make(ServiceRun, { Service, Env: { PASSWORD: `HUSH-${Service}` } });
    runs.set(Service, (await cluster.call(Project_Run, { JobID, Run })).JobID);
  }

  assert.deepEqual(await project.items(), { web__KEY: 'a' });
  const stored = await project.items('task');
  for (const [service, id] of runs) {
    const job = must(cluster.state.job('default', id), id);
    const use = must(
      itemUses(job).find(({ variable }) => variable === 'PASSWORD'),
      'use',
    );
    assert.equal(stored[use.key], `HUSH-${service}`);
    assert.doesNotMatch(JSON.stringify(job), /HUSH/);
    await cluster.call(Job_Deregister, { JobID: id });
  }

  await project.idle();
  await project.release('two');
  assert.deepEqual(await project.items('task'), { web__KEY: 'a' });
});

// maxInterpolatedValues
test('only tasks get the interpolated values, and only those that occur in an item', async (t) => {
  const { project } = await start(t);
  const unrelated = Array.from({ length: 499 }, (_, at) => `unrelated ${at}`);
  await project.release('one', 'ping -pHUSH', { Interpolated: ['HUSH', ...unrelated, 'ping'] });
  await project.patch({ own: 'x' });

  assert.deepEqual(await project.items(), { web__KEY: 'ping -pHUSH', own: 'x' });
  assert.deepEqual(Object.values(await project.items('task')), ['ping -pHUSH', 'HUSH', 'x']);
});

test('a run is refused if a variable would stay in its job, and the audit names those of job run-task', async (t) => {
  const { cluster, project } = await start(t);
  await project.release('one');
  const run = (Env: Record<string, string>) =>
    cluster.call(Project_Run, { JobID, Run: make(ServiceRun, { Service: 'web', Env }) });
  await assert.rejects(run({ 'A B': 'b' }), /"A B" can't be encrypted/);
  await run({ CONCEALED: 'a', '2FA': 'b', 'Db:Password': 'c' });
  await cluster.call(Job_RunTask, { JobID, Group: 'web', Task: 'web', Env: { SHOWN: 'd' } });
  assert.deepEqual(
    exposedValues(cluster.state).flatMap(({ names }) => names),
    ['SHOWN'],
  );
});
