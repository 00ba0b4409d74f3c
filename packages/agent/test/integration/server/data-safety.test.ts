// SPDX-License-Identifier: MPL-2.0
// Updates, drains and lost nodes lose no data and stop no service needlessly, for jobs that ask for no protection.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Allocation,
  DrainStrategy,
  type Job,
  Job_Deregister,
  Job_Scale,
  make,
  type Node,
  Node_Deregister,
  Node_UpdateDrain,
  Node_UpdateEligibility,
  Overview_Attention,
  Overview_Impact,
  System_GarbageCollect,
} from '@serai/api';
import { must, seededRandom } from '#base';
import { parseJob } from '#jobspec';
import { canonicalizeJob } from '#model';
import { mockNode, seraiAttributes, TestCluster } from '#testing';
import { roomlessGroups } from '../../../src/cli/monitor/drain-monitor.ts';

const minute = 60_000;

function jobOf({ id = 'db', image = 'db:1', group = '', task = '', config = '' }): Job {
  const source = `job "${id}" {
    group "db" {
      ${group}
      task "web" {
        driver = "docker"
        ${task}
        config {
          image = "${image}"
          ${config}
        }
      }
    }
  }`;
  return canonicalizeJob(parseJob({ source, filename: 'db.nomad.hcl' }, { random: seededRandom(1) }).job);
}

const hostVolume = (more = ''): string => `volume "data" {\ntype = "host"\nsource = "data"\n${more}\n}\n`;
const dockerVolume = 'mount {\nsource = "pg"\ntarget = "/data"\n}';
const autoCanary = 'update {\ncanary = 1\nauto_promote = true\n}\n';

async function scene(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const Attributes = {
    ...mockNode().Attributes,
    ...seraiAttributes,
    'driver.docker': '1',
    'driver.docker.volumes.enabled': 'true',
  };
  const HostVolumes = { data: { Name: 'data', Path: '/data', ReadOnly: false, ID: '' } };
  const addNode = (more: Partial<Node> = {}) => cluster.addNode({ Attributes, HostVolumes, ...more });
  const node = await addNode();
  return {
    cluster,
    node,
    addNode,
    nodeIds: (): string[] => cluster.live('db').map(({ NodeID }) => NodeID),
    isDraining: (): boolean => Boolean(cluster.state.node(node.id)?.DrainStrategy),
    async deploy(job: Job): Promise<Allocation> {
      await cluster.run(job);
      await cluster.advance(minute);
      return must(cluster.live(job.ID)[0], 'allocation');
    },
    async drain(): Promise<void> {
      const strategy = make(DrainStrategy, { Deadline: 3_600e9 });
      await cluster.call(Node_UpdateDrain, { NodeID: node.id, DrainStrategy: strategy });
      await cluster.advance(minute);
    },
  };
}

for (const [name, update] of [
  ['canary', autoCanary],
  ['surge', 'update { surge = 1 }\n'],
] as const)
  test(`a ${name} does not run beside the only writer of a volume, unless that allows several`, async (t) => {
    const { cluster, deploy } = await scene(t);
    const waitsForOld = async (id: string, more: string): Promise<boolean> => {
      const group = update + hostVolume(more);
      const old = await deploy(jobOf({ id, group }));
      const next = await deploy(jobOf({ id, group, image: 'db:2' }));
      assert.equal(next.Job?.Version, 1);
      assert.equal(cluster.deployments(id)[0]?.Status, 'successful');
      return next.PreviousAllocation === old.ID;
    };
    assert.equal(await waitsForOld('unset', ''), true);
    assert.equal(await waitsForOld('reader', 'read_only = true'), false);
    assert.equal(await waitsForOld('shared', 'access_mode = "single-node-multi-writer"'), false);
    const { Warnings } = await cluster.register(jobOf({ group: update + hostVolume() }));
    assert.match(Warnings, /its only instance writes to volume "data", so it stops before/);
  });

test('a canary that awaits promotion is refused for the only writer of a volume', async (t) => {
  const { cluster } = await scene(t);
  await assert.rejects(
    cluster.register(jobOf({ group: `update { canary = 1 }\n${hostVolume()}` })),
    /canary would write to volume "data".*single-node-multi-writer/,
  );
});

test('every form of a Docker volume has a sole writer, and a read-only mount has none', async (t) => {
  const { cluster } = await scene(t);
  const register = (more: object) => cluster.register(jobOf({ group: 'update { canary = 1 }', ...more }));
  const named = (source: string) => ({ config: `mount {\nsource = "${source}"\ntarget = "/data"\n}` });
  for (const more of [
    named('${NOMAD_JOB_NAME}-pg'),
    { config: 'volume_driver = "local"\nvolumes = ["pg:/data"]' },
  ])
    await assert.rejects(register(more), /canary would write to volume/);

  await register(named('${NOMAD_ALLOC_ID}'));
  const task = 'volume_mount {\nvolume = "data"\ndestination = "/data"\nread_only = true\n}';
  await register({ task, group: `update { canary = 1 }\n${hostVolume()}` });
});

test('a group with a canary and a volume can be scaled to one instance', async (t) => {
  const { cluster, deploy } = await scene(t);
  await deploy(jobOf({ group: `count = 2\nupdate { canary = 1 }\n${hostVolume()}` }));
  await cluster.call(Job_Scale, { JobID: 'db', Target: { Group: 'db' }, Count: 1 });
  assert.equal(cluster.job('db').TaskGroups?.[0]?.Count, 1);
});

test('the sticky disk that a canary has replaced is kept until the next canary replaces one', async (t) => {
  const { cluster, deploy } = await scene(t);
  const version = (image: string): Job =>
    jobOf({ image, group: `${autoCanary}ephemeral_disk { sticky = true }` });
  const first = await deploy(version('db:1'));
  const second = await deploy(version('db:2'));
  await cluster.call(System_GarbageCollect, {});
  assert.match(cluster.state.alloc(first.ID)?.DesiredDescription ?? '', /ephemeral disk is kept/);

  await deploy(version('db:3'));
  await cluster.call(System_GarbageCollect, {});
  assert.equal(cluster.state.alloc(first.ID), undefined);
  assert.ok(cluster.state.alloc(second.ID));
});

/** Runs a job on the first node, and fills a second node. */
async function withoutRoom(t: TestContext) {
  const on = await scene(t);
  const task = 'resources { memory = 5000 }';
  const alloc = await on.deploy(jobOf({ task }));
  const other = await on.addNode();
  await on.deploy(jobOf({ id: 'filler', task }));
  await on.drain();
  return { ...on, alloc, other };
}

test('a drain says that it waits for capacity, and goes on when a node has it', async (t) => {
  const { cluster, node, addNode, nodeIds, isDraining } = await withoutRoom(t);
  assert.deepEqual(nodeIds(), [node.id]);
  const { Impact } = await cluster.call(Overview_Impact, { Action: 'drain-waits', NodeID: node.id });
  assert.match(
    roomlessGroups(Impact ?? undefined).join(),
    /^job db \(default\), group db: no other node has room.*memory/i,
  );

  const third = await addNode();
  await cluster.advance(minute);
  assert.deepEqual(nodeIds(), [third.id]);
  assert.equal(isDraining(), false);
});

test('a drain stops an allocation without room at its deadline', async (t) => {
  const { cluster, node, nodeIds, isDraining } = await withoutRoom(t);
  await cluster.advance(55 * minute);
  assert.deepEqual(nodeIds(), [node.id]);
  await cluster.advance(5 * minute);
  assert.deepEqual(nodeIds(), []);
  assert.equal(isDraining(), false);
});

test('a drain gives the last room to one allocation, and keeps the other running', async (t) => {
  const { cluster, node, addNode, deploy, drain } = await scene(t);
  const task = 'resources { memory = 3000 }';
  for (const id of ['a', 'b']) await deploy(jobOf({ id, task }));
  const other = await addNode();
  await deploy(jobOf({ id: 'filler', task }));
  await drain();
  const nodes = ['a', 'b'].flatMap((id) => cluster.live(id).map(({ NodeID }) => NodeID));
  assert.deepEqual(nodes.sort(), [node.id, other.id].sort());
});

test('a drain does not wait on a single node, or for an allocation that its volume ties to the node', async (t) => {
  for (const hasOther of [false, true]) {
    const { addNode, deploy, drain, nodeIds, isDraining } = await scene(t);
    await deploy(jobOf({ group: hasOther ? hostVolume() : '' }));
    if (hasOther) await addNode({ HostVolumes: null });
    await drain();
    assert.deepEqual(nodeIds(), []);
    assert.equal(isDraining(), false);
  }
});

test('the writer of a Docker volume without backups waits for its drained node, also after garbage collection', async (t) => {
  const { cluster, node, addNode, deploy, drain, nodeIds, isDraining } = await scene(t);
  await deploy(jobOf({ config: dockerVolume }));
  await addNode();
  await drain();
  assert.equal(isDraining(), false);
  await cluster.call(System_GarbageCollect, {});
  await cluster.evaluate('db');
  assert.deepEqual(nodeIds(), []);
  const { Attention } = await cluster.call(Overview_Attention, { Namespace: '*' });
  assert.match(JSON.stringify(Attention?.Items), /volume pg is on node .* drained.*only a cache/);

  await cluster.call(Node_UpdateDrain, { NodeID: node.id, MarkEligible: true });
  await cluster.advance(minute);
  assert.deepEqual(nodeIds(), [node.id]);
});

test('a stopped job outlasts garbage collection if it knows where data is, and a renamed group waits there', async (t) => {
  const { cluster, node, addNode, deploy, nodeIds } = await scene(t);
  const job = jobOf({ config: dockerVolume });
  for (const each of [job, jobOf({ id: 'stateless' })]) {
    await deploy(each);
    await cluster.call(Job_Deregister, { JobID: each.ID });
  }
  await cluster.advance(minute);
  await cluster.call(System_GarbageCollect, {});
  assert.equal(cluster.state.job('default', 'stateless'), undefined);

  await addNode();
  await cluster.call(Node_UpdateEligibility, { NodeID: node.id, Eligibility: 'ineligible' });
  await cluster.run({ ...job, TaskGroups: job.TaskGroups?.map((each) => ({ ...each, Name: 'pg' })) ?? null });
  await cluster.call(System_GarbageCollect, {});
  await cluster.evaluate('db');
  assert.deepEqual(nodeIds(), []);
});

test('the writer of a Docker volume waits for its lost node until an operator removes that', async (t) => {
  const { cluster, node, addNode, deploy, nodeIds } = await scene(t);
  await deploy(jobOf({ config: dockerVolume }));
  const other = await addNode();
  node.goSilent();
  await cluster.advance(5 * minute);
  await cluster.stopJob('db');
  await cluster.run(jobOf({ config: dockerVolume, image: 'db:2' }));
  await cluster.call(System_GarbageCollect, {});
  await cluster.evaluate('db');
  assert.deepEqual(nodeIds(), []);

  await cluster.call(Node_Deregister, { NodeID: node.id });
  await cluster.advance(minute);
  assert.deepEqual(nodeIds(), [other.id]);
});

test('a cache, or a static host volume that may be a network share, ties no job to its node', async (t) => {
  const mounted = 'volume_mount {\nvolume = "data"\ndestination = "/data"\n}';
  for (const parts of [
    { config: dockerVolume, task: 'backup { mode = "off" }' },
    { group: hostVolume(), task: mounted },
  ]) {
    const { addNode, deploy, drain, nodeIds } = await scene(t);
    await deploy(jobOf(parts));
    const other = await addNode();
    await drain();
    assert.deepEqual(nodeIds(), [other.id]);
  }
});
