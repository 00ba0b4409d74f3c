// SPDX-License-Identifier: MPL-2.0
// Order between groups, migrations, pinned images and volumes with one writer, on a whole server with fake nodes.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Allocation,
  ClientAllocations_PullImage,
  ClientHostVolume_Create,
  decode,
  type Job,
  Job_Revert,
  Job_RunTask,
  Job_Scale,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  Node_UpdateDrain,
  Node_UpdateEligibility,
  Node_UpdateStatus,
  Overview_Attention,
  Quota_UpsertQuotaSpecs,
  QuotaSpec,
  System_GarbageCollect,
  zeroTime,
} from '@serai/api';
import { must, seededRandom } from '#base';
import { parseJob } from '#jobspec';
import { canonicalizeJob, findTaskGroup, pinnedReference } from '#model';
import {
  type FakeNode,
  type FakeOutcome,
  FakeRpc,
  healthyOutcome,
  mockNode,
  seraiAttributes,
  TestCluster,
} from '#testing';

const finished: FakeOutcome = { status: 'complete', event: 'Terminated' };
const digest = (digit: number): string => `app@sha256:${String(digit).repeat(64)}`;

/** A fake node reports the state of the task "web". */
const group = (name: string, image: string, body = '', config = ''): string => `group "${name}" {
  ${body}
  task "web" {
    driver = "docker"
    config {
      image = "${image}"
      ${config}
    }
  }
}`;

function jobOf(blocks: readonly string[], id = 'shop'): Job {
  const source = `job "${id}" {\n${blocks.join('\n')}\n}`;
  return canonicalizeJob(parseJob({ source, filename: 'shop.nomad.hcl' }, { random: seededRandom(1) }).job);
}

const shop = ({ app = 'app:1', cache = 'cache:1', update = '' } = {}): Job =>
  jobOf([
    `update {\n${update}\n}`,
    group('web', app, 'depends_on "migrate" { condition = "completed" }'),
    group('migrate', app, 'run = "once"\ndepends_on "db" {}'),
    group('db', 'db:1'),
    group('cache', cache),
  ]);

const dataVolume = (more = ''): string => `volume "data" {
  type   = "host"
  source = "data"
  create = true
  ${more}
}`;

const imageOf = ({ Job: job, TaskGroup }: Allocation): unknown =>
  findTaskGroup(job, TaskGroup)?.Tasks?.[0]?.Config?.['image'];

/** A cluster with a registry. By default, groups with `run` finish and the others become healthy. */
async function scene(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const outcomes = new Map<string, FakeOutcome>();
  const started = new Map<string, string>();
  const registry = new Map([
    ['app:1', digest(1)],
    ['db:1', digest(8)],
    ['cache:1', digest(9)],
  ]);
  const imageVolumes: string[] = [];
  const client = new FakeRpc()
    .on(ClientHostVolume_Create, ({ ID }) => ({ HostPath: `/v/${ID}`, CapacityBytes: 0 }))
    .on(ClientAllocations_PullImage, ({ Config, Pinned }) => {
      const found = Pinned || registry.get(String(Config?.['image']));
      return {
        References: found ? [found] : null,
        Volumes: imageVolumes,
        Error: found ? '' : 'manifest unknown',
      };
    });
  const addNode = async (): Promise<FakeNode> => {
    const own = {
      'driver.docker': '1',
      'driver.docker.volumes.enabled': 'true',
      ...seraiAttributes,
    };
    const node = await cluster.addNode({ Attributes: { ...mockNode().Attributes, ...own } });
    node.outcome = (alloc) => {
      started.set(alloc.ID, alloc.TaskGroup);
      const mayFinish = findTaskGroup(alloc.Job, alloc.TaskGroup)?.Run;
      return outcomes.get(alloc.TaskGroup) ?? (mayFinish ? finished : healthyOutcome);
    };
    const caller = cluster.server.localCaller({ reverse: client });
    t.after(() => caller.stop());
    await caller.call(
      Node_UpdateStatus,
      make(Node_UpdateStatus.request, { Region: 'global', NodeID: node.id, Status: 'ready' }),
    );
    return node;
  };
  const pass = (): Promise<void> => cluster.advance(4_000, 1_000);
  const live = (name: string): Allocation[] =>
    cluster.live('shop').filter(({ TaskGroup }) => TaskGroup === name);
  return {
    cluster,
    registry,
    imageVolumes,
    addNode,
    pass,
    live,
    node: await addNode(),
    one: (name: string): Allocation => must(live(name)[0], `allocation of ${name}`),
    starts: (name: string): number => [...started.values()].filter((each) => each === name).length,
    deployment: () => must(cluster.deployments('shop')[0], 'deployment'),
    scale: (Group: string, Count: number) =>
      cluster.call(Job_Scale, { JobID: 'shop', Target: { Group }, Count }),
    deploy: async (job: Job, more: Parameters<TestCluster['register']>[1] = {}): Promise<void> => {
      await cluster.register(job, more);
      await pass();
    },
    set: async (name: string, outcome: FakeOutcome): Promise<void> => {
      outcomes.set(name, outcome);
      await pass();
    },
  };
}

test('groups start in the order of their dependencies, and a later failure of one restarts no other', async (t) => {
  const { cluster, node, deploy, set, deployment, starts, one } = await scene(t);
  await set('db', { status: 'running' });
  await set('migrate', { status: 'running' });
  await deploy(shop());
  const forDb = 'waiting for group "db" to be healthy';
  assert.deepEqual(deployment().Waiting, { web: forDb, migrate: forDb });
  assert.deepEqual(['cache', 'db', 'migrate', 'web'].map(starts), [1, 1, 0, 0]);
  await set('db', healthyOutcome);
  assert.deepEqual(deployment().Waiting, { web: 'waiting for group "migrate" to complete' });
  await set('migrate', finished);
  assert.deepEqual([deployment().Status, deployment().Waiting], ['successful', undefined]);

  node.force(one('db').ID, { status: 'failed' });
  await cluster.advance(45_000);
  assert.deepEqual(['db', 'migrate', 'web'].map(starts), [2, 1, 1]);
});

test('the condition "started" does not wait for health', async (t) => {
  const { deploy, set, starts } = await scene(t);
  await set('db', { status: 'pending' });
  await deploy(
    jobOf([group('web', 'app:1', 'depends_on "db" { condition = "started" }'), group('db', 'db:1')]),
  );
  assert.equal(starts('web'), 0);
  await set('db', { status: 'running' });
  assert.equal(starts('web'), 1);
});

test('a failed migration fails the deployment at once, is not repeated, and leaves the old version serving', async (t) => {
  const { cluster, node, deploy, set, deployment, starts, one, scale } = await scene(t);
  await deploy(shop());
  const before = one('web');
  await set('migrate', { status: 'running' });
  await deploy(shop({ app: 'app:2' }));
  assert.deepEqual([one('web').ID, starts('migrate')], [before.ID, 2]);
  await set('migrate', { status: 'failed' });
  assert.deepEqual(
    [deployment().Status, deployment().StatusDescription],
    ['failed', 'Failed because group "migrate" did not complete'],
  );
  await assert.rejects(scale('web', 2), /revert the job or run it again/);

  node.force(before.ID, { status: 'failed' });
  await cluster.advance(45_000);
  assert.notEqual(one('web').ID, before.ID);
  assert.deepEqual([imageOf(one('web')), starts('migrate')], ['app:1', 2]);

  await set('migrate', finished);
  await deploy(shop({ app: 'app:2' }));
  assert.deepEqual([imageOf(one('web')), starts('migrate'), deployment().Status], ['app:2', 3, 'successful']);
});

test('auto_revert after a failed migration restarts nothing and does not run the old one', async (t) => {
  const { cluster, deploy, set, deployment, starts } = await scene(t);
  await deploy(shop({ update: 'auto_revert = true' }));
  await set('migrate', { status: 'failed' });
  await deploy(shop({ app: 'app:2', update: 'auto_revert = true' }));
  assert.deepEqual([cluster.job('shop').Version, deployment().Status], [2, 'successful']);
  assert.deepEqual(['db', 'migrate', 'web'].map(starts), [1, 2, 1]);
});

const renamed = (cache: string, app: string, body = '', update = ''): Job =>
  jobOf([
    `update {\n${update}\n}`,
    group('web', app, 'depends_on "migrate" { condition = "completed" }'),
    group('migrate', app, 'run = "once"'),
    group(cache, 'cache:1', body),
  ]);

test('a removed group serves until the release has succeeded, and through its rollback', async (t) => {
  const { deploy, set, deployment, live, one } = await scene(t);
  const version = (cache: string, app: string): Job => renamed(cache, app, '', 'auto_revert = true');
  await deploy(version('redis', 'app:1'));
  const { ID } = one('redis');
  await set('migrate', { status: 'failed' });
  await deploy(version('cache', 'app:2'));
  await set('migrate', finished);
  assert.deepEqual([one('redis').ID, live('cache'), deployment().Status], [ID, [], 'successful']);

  await set('web', { status: 'running' });
  await deploy(version('cache', 'app:2'));
  assert.deepEqual([one('redis').ID, deployment().Status], [ID, 'running']);
  await set('web', healthyOutcome);
  assert.deepEqual([live('redis'), deployment().Status], [[], 'successful']);
});

test('a removed group makes way for one that needs its static port or its volume', async (t) => {
  for (const body of ['network {\nport "db" { static = 6379 }\n}', dataVolume()]) {
    const { deploy, set, live } = await scene(t);
    await deploy(renamed('redis', 'app:1', body));
    await set('migrate', { status: 'running' });
    await deploy(renamed('cache', 'app:2', body));
    assert.deepEqual(live('redis'), []);
  }
});

test('a dependency that cannot be placed fails the deployment at its progress deadline', async (t) => {
  const { cluster, deploy, deployment } = await scene(t);
  const nowhere = 'constraint {\nattribute = "${meta.rack}"\nvalue = "none"\n}';
  const update = 'update {\nhealthy_deadline = "20s"\nprogress_deadline = "30s"\n}';
  await deploy(jobOf([update, group('web', 'app:1', 'depends_on "db" {}'), group('db', 'db:1', nowhere)]));
  assert.equal(deployment().Status, 'running');
  await cluster.advance(35_000, 1_000);
  assert.equal(deployment().StatusDescription, 'Failed due to progress deadline');
});

test('a migration runs again only for a new release of what depends on it, or after the job was stopped', async (t) => {
  const { cluster, node, addNode, deploy, pass, starts, one, scale } = await scene(t);
  await deploy(shop());
  await scale('web', 2);
  await pass();
  await deploy(shop({ cache: 'cache:2' }));
  assert.deepEqual(['cache', 'db', 'migrate'].map(starts), [2, 1, 1]);
  await cluster.call(System_GarbageCollect, {});
  await cluster.evaluate('shop');
  const other = await addNode();
  const DrainStrategy = {
    Deadline: 0,
    IgnoreSystemJobs: false,
    ForceDeadline: zeroTime,
    StartedAt: zeroTime,
  };
  await cluster.call(Node_UpdateDrain, { NodeID: node.id, DrainStrategy });
  await cluster.until(() => cluster.live('shop').every(({ NodeID }) => NodeID === other.id), 60_000);
  await cluster.restart();
  await cluster.evaluate('shop');
  await pass();
  assert.equal(starts('migrate'), 1);

  await deploy(shop({ app: 'app:2' }));
  assert.equal(starts('migrate'), 2);
  await cluster.call(Job_Revert, { JobID: 'shop', JobVersion: 0 });
  await pass();
  assert.deepEqual([imageOf(one('web')), starts('migrate')], ['app:1', 2]);
  await cluster.stopJob('shop');
  await deploy(shop());
  assert.deepEqual([imageOf(one('web')), starts('migrate')], ['app:1', 3]);
});

test('a group with run = "until_success" stays finished until its tasks change', async (t) => {
  const { cluster, deploy, deployment, starts } = await scene(t);
  const seeded = (seed: string, cache: string): Job =>
    jobOf([group('seed', seed, 'run = "until_success"'), group('cache', cache)]);
  await deploy(seeded('app:1', 'cache:1'));
  assert.equal(deployment().Status, 'successful');
  await cluster.call(System_GarbageCollect, {});
  await deploy(seeded('app:1', 'cache:2'));
  await cluster.advance(30_000);
  const { Attention } = await cluster.call(Overview_Attention, { Namespace: 'default' });
  assert.deepEqual([starts('seed'), (Attention?.Items ?? []).filter(({ ID }) => ID === 'shop')], [1, []]);
  await deploy(seeded('app:2', 'cache:2'));
  assert.deepEqual([starts('seed'), deployment().Status], [2, 'successful']);
});

test('a pinned tag keeps its digest until it is pulled again, and a missing one stops nothing', async (t) => {
  const { cluster, node, registry, deploy, deployment, starts, one } = await scene(t);
  const update = 'pin_images = true';
  const pin = (): unknown => pinnedReference(one('web').Job, 'web', 'web');
  await deploy(shop({ update }));
  assert.deepEqual([pin(), deployment().Status], [digest(1), 'successful']);
  registry.set('app:1', digest(2));
  node.force(one('web').ID, { status: 'failed' });
  await cluster.advance(45_000);
  assert.deepEqual([pin(), starts('web')], [digest(1), 2]);

  await deploy(shop({ update, app: 'app:typo', cache: 'cache:2' }));
  assert.match(
    deployment().StatusDescription,
    /^Failed to pull image "\S+" on node node-0: manifest unknown$/,
  );
  assert.deepEqual(['cache', 'migrate', 'web'].map(starts), [1, 1, 2]);
  await deploy(shop({ update }));
  assert.deepEqual([pin(), starts('web'), deployment().Status], [digest(1), 2, 'successful']);

  const forged = { StartVersion: 0, Groups: { web: { Images: { web: { Reference: digest(7) } } } } };
  await deploy({ ...shop({ update }), Release: forged });
  assert.equal(pin(), digest(1));
  await deploy(shop({ update }), { PullGroups: ['web', 'migrate', 'db'] });
  assert.deepEqual([pin(), starts('web'), starts('db')], [digest(2), 3, 1]);
});

test('a node that becomes unusable during a pull does not fail the deployment', async (t) => {
  const { cluster, node, registry, deploy, pass, scale, deployment, live, one } = await scene(t);
  const web = (image: string): Job =>
    jobOf(['update { pin_images = true }', group('web', image, 'constraint { distinct_hosts = true }')]);
  registry.set('app:2', digest(2));
  await deploy(web('app:1'));
  await deploy(web('app:2'));
  const unreachable = await cluster.addNode({ Attributes: node.node.Attributes });
  await scale('web', 2);
  await pass();
  assert.ok(live('web').some(({ NodeID }) => NodeID === unreachable.id));
  await cluster.call(Job_Revert, { JobID: 'shop', JobVersion: 0 });
  await pass();
  assert.match(deployment().Waiting?.['web'] ?? '', /to be pulled/);
  await cluster.call(Node_UpdateEligibility, { NodeID: unreachable.id, Eligibility: 'ineligible' });
  await cluster.until(() => deployment().Status !== 'running', 300_000, 2_000);
  assert.deepEqual([deployment().Status, imageOf(one('web'))], ['successful', 'app:1']);
});

test('pulling again runs a migration only if a tag has moved', async (t) => {
  const { registry, deploy, deployment, starts } = await scene(t);
  const job = shop({ update: 'pin_images = true' });
  const PullGroups = ['web', 'migrate', 'db', 'cache'];
  await deploy(job);
  await deploy(job, { PullGroups });
  assert.deepEqual([starts('migrate'), starts('web'), deployment().Status], [1, 1, 'successful']);
  registry.set('app:1', digest(2));
  await deploy(job, { PullGroups });
  assert.deepEqual([starts('migrate'), starts('web'), deployment().Status], [2, 2, 'successful']);
});

test("an image's volumes become host volumes of each instance, up to a limit", async (t) => {
  const { cluster, imageVolumes, deploy, deployment, one } = await scene(t);
  const keeping = jobOf(['update { pin_images = true }', group('web', 'app:1', 'keep_image_volumes = true')]);
  imageVolumes.push('/cache/');
  await deploy(keeping);
  const mounts = findTaskGroup(one('web').Job, 'web')?.Tasks?.[0]?.VolumeMounts;
  assert.deepEqual(
    mounts?.map(({ Destination }) => Destination),
    ['/cache'],
  );
  assert.match(
    cluster.state.hostVolumesOf('default')[0]?.Name ?? '',
    /^default\/shop-web-cache-[0-9a-f]{8}\[0\]$/,
  );
  await deploy(keeping);
  assert.equal(cluster.job('shop').Version, 0);

  imageVolumes.push(...Array.from({ length: 16 }, (_, i) => `/more/${i}`));
  await deploy(keeping, { PullGroups: ['web'] });
  assert.match(deployment().StatusDescription, /it has more than 16 volumes/);
});

test('a created volume belongs to its namespace, stays on its node, and has one writer', async (t) => {
  const { cluster, addNode, deploy, pass, one, scale } = await scene(t);
  await addNode();
  const db = (image: string, more = '', id = 'shop'): Job =>
    jobOf([group('db', image, `${dataVolume()}\n${more}`)], id);
  await deploy(db('db:1'));
  const { NodeID } = one('db');
  await deploy(db('db:2'));
  const volumes = cluster.state.hostVolumesOf('default');
  assert.deepEqual(
    volumes.map((volume) => [volume.Name, volume.NodeID, volume.HostPath === `/v/${volume.ID}`]),
    [['default/data', NodeID, true]],
  );
  assert.deepEqual([imageOf(one('db')), one('db').NodeID], ['db:2', NodeID]);

  await assert.rejects(scale('db', 2), /allows one writer, but group "db" has count = 2/);
  await assert.rejects(cluster.register(db('db:3', 'update { canary = 1 }')), /has a canary/);
  await assert.rejects(
    cluster.register(db('db:3', 'update { surge = 1 }')),
    /surge cannot be used with volume/,
  );
  await deploy(db('db:1', '', 'rival'));
  assert.deepEqual(cluster.allocs('rival'), []);

  await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'other' })] });
  await cluster.register({ ...db('db:1'), Namespace: 'other' });
  await pass();
  assert.deepEqual(
    cluster.state.hostVolumesOf('other').map(({ Name }) => Name),
    ['other/data'],
  );
  const foreign = jobOf([
    group('db', 'db:1', dataVolume().replace('source = "data"', 'source = "other/data"')),
  ]);
  await assert.rejects(cluster.register(foreign), /the source of a created volume/);
});

test('a quota that allows no host volumes rejects a new created volume, but not an existing one', async (t) => {
  const { cluster, deploy } = await scene(t);
  await deploy(jobOf([group('db', 'db:1', dataVolume())]));
  const RegionLimit = { Storage: { HostVolumesMB: -1 } };
  const Quotas = [decode(QuotaSpec, { Name: 'none', Limits: [{ Region: 'global', RegionLimit }] })];
  await cluster.call(Quota_UpsertQuotaSpecs, { Quotas });
  await cluster.call(Namespace_UpsertNamespaces, {
    Namespaces: [make(Namespace, { Name: 'default', Quota: 'none' })],
  });
  await deploy(jobOf([group('db', 'db:2', dataVolume())]));
  const another = dataVolume().replace('source = "data"', 'source = "more"');
  await assert.rejects(cluster.register(jobOf([group('db', 'db:2', another)])), /quota "none" is exhausted/);
});

test('a named Docker volume has one writer if it says so, and otherwise a warning', async (t) => {
  const { cluster, deploy, scale, live } = await scene(t);
  const db = (mode: string, id = 'shop'): Job => {
    const options = mode === '' ? '' : `volume_options { access_mode = "single-node-${mode}-writer" }`;
    return jobOf([group('db', 'db:1', '', `mount {\nsource = "pg"\ntarget = "/data"\n${options}\n}`)], id);
  };
  await deploy(db('single'));
  await assert.rejects(scale('db', 2), /volume "pg" allows one writer/);
  await deploy(db('', 'rival'));
  assert.deepEqual(cluster.allocs('rival'), []);
  await cluster.stopJob('rival');

  await deploy(db(''));
  assert.match((await scale('db', 2)).Warnings, /several allocations may write to volume "pg" at once/);
  await deploy(db('multi'));
  assert.equal((await scale('db', 2)).Warnings, '');
  await cluster.advance(2_000);
  assert.equal(live('db').length, 2);
});

test('a one-off run is a batch job with another command, and does not become a second writer', async (t) => {
  const { cluster, deploy, pass, one } = await scene(t);
  await deploy(
    jobOf(['update { pin_images = true }', group('db', 'db:1', dataVolume()), group('web', 'app:1')]),
  );
  await assert.rejects(cluster.call(Job_RunTask, { JobID: 'shop' }), /db\/web, web\/web/);
  const { JobID, Warnings } = await cluster.call(Job_RunTask, {
    JobID: 'shop',
    Group: 'db',
    Command: ['ls', '-l'],
  });
  await pass();
  const run = must(cluster.live(JobID)[0], 'allocation of the run');
  const { Tasks, Volumes } = must(findTaskGroup(run.Job, 'db'), 'group');
  assert.deepEqual([run.Job?.Type, run.Job?.ParentID, run.NodeID], ['batch', 'shop', one('db').NodeID]);
  assert.deepEqual(Tasks?.[0]?.Config, { image: 'db:1', command: 'ls', args: ['-l'] });
  assert.deepEqual([Volumes?.['data']?.ReadOnly, pinnedReference(run.Job, 'db', 'web')], [true, digest(8)]);
  assert.match(Warnings, /read-only in this run/);
  assert.equal(run.Job?.OneOff, true);
});

test("Nomad's client gets no group that may finish", async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode({ Attributes: { ...mockNode().Attributes, 'driver.docker': '1' } });
  await cluster.run(jobOf([group('seed', 'app:1', 'run = "once"')]));
  assert.deepEqual(cluster.allocs('shop'), []);
  assert.match(JSON.stringify(cluster.blockedEvals()), /the node runs Nomad/);
});
