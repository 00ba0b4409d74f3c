// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Job,
  type MigrateStrategy,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  type Node,
  Operator_SchedulerSetConfiguration,
  Overview_Attention,
  Rebalance_Plan,
  Rebalance_Step,
  type RebalanceGroup,
  Resources,
  SchedulerConfiguration,
  type TaskGroup,
  VolumeRequest,
} from '@serai/api';
import { aclCluster, healthyOutcome, mockJob, mockTask, mockTaskGroup, TestCluster } from '#testing';

const migrate = (overrides: Partial<MigrateStrategy>): MigrateStrategy => ({
  MaxParallel: 1,
  HealthCheck: 'checks',
  MinHealthyTime: 10e9,
  HealthyDeadline: 300e9,
  ...overrides,
});

function service(group: Partial<TaskGroup> = {}, job: Partial<Job> = {}): Job {
  const Tasks = [mockTask({ Resources: make(Resources, { CPU: 100, MemoryMB: 64 }) })];
  return mockJob({
    ID: 'web',
    TaskGroups: [mockTaskGroup({ Count: 4, Networks: null, Tasks, ...group })],
    ...job,
  });
}

/** Runs a job on one node, and then adds a second. */
async function start(t: TestContext, job: Job, nodes: readonly Partial<Node>[] = []) {
  const cluster = await TestCluster.start(t);
  const first = await cluster.addNode(nodes[0]);
  await cluster.run(job);
  const second = await cluster.addNode(nodes[1]);
  await cluster.settle();
  const groups = async () => (await cluster.call(Rebalance_Plan, { Namespace: '*' })).Groups ?? [];
  return {
    cluster,
    first,
    second,
    groups,
    plan: async () =>
      (await groups()).map(({ Status, Reason }) => (Reason ? `${Status}: ${Reason}` : Status)),
    /** Returns the number of moves that it started. */
    step: async (): Promise<number> => {
      const { Groups } = await cluster.call(Rebalance_Step, { Namespace: '*' });
      await cluster.settle();
      return (Groups ?? []).flatMap(({ Moves }) => Moves ?? []).filter(({ Started }) => Started).length;
    },
    counts: () =>
      cluster.nodes.map(({ id }) => cluster.live('web').filter(({ NodeID }) => NodeID === id).length),
    issues: async () => (await cluster.call(Overview_Attention, { Namespace: '*' })).Attention?.Items ?? [],
  };
}

test('a plan changes nothing, and its steps spread a group evenly', async (t) => {
  const { cluster, groups, step, counts } = await start(t, service({ Count: 6 }));
  await cluster.addNode();
  await cluster.settle();
  const { index } = cluster.state;
  const planned = await groups();
  assert.deepEqual(planned[0]?.Moves?.map(({ From, To }) => `${From} ${To}`).sort(), [
    'node-0 node-1',
    'node-0 node-1',
    'node-0 node-2',
    'node-0 node-2',
  ]);
  assert.deepEqual([await groups(), cluster.state.index], [planned, index]);
  assert.deepEqual([await step(), await step(), await step(), await step(), await step()], [1, 1, 1, 1, 0]);
  assert.deepEqual([counts(), await groups()], [[2, 2, 2], []]);
});

test('no more than max_parallel allocations move until their replacements are healthy', async (t) => {
  const job = service({ Count: 8, Migrate: migrate({ MaxParallel: 2 }) });
  const { cluster, second, plan, step, counts } = await start(t, job);
  second.outcome = () => ({ status: 'running' });
  assert.deepEqual([await step(), await step(), counts()], [2, 0, [6, 2]]);
  assert.deepEqual(await plan(), ['moving: a replacement is not healthy yet']);
  second.outcome = () => healthyOutcome;
  await cluster.settle();
  assert.deepEqual([await step(), counts(), await plan()], [2, [4, 4], []]);
});

test('with surge, an allocation runs until its replacement is healthy', async (t) => {
  const { cluster, second, step, counts } = await start(t, service({ Migrate: migrate({ Surge: 1 }) }));
  second.outcome = () => ({ status: 'running' });
  assert.deepEqual([await step(), await step(), counts()], [1, 0, [4, 1]]);
  second.outcome = () => healthyOutcome;
  await cluster.settle();
  assert.deepEqual(counts(), [3, 1]);
});

test('an unhealthy replacement ends the moves of its group', async (t) => {
  const { second, plan, step, counts } = await start(t, service());
  second.outcome = () => ({ status: 'running', healthy: false });
  assert.deepEqual([await step(), await step(), counts()], [1, 0, [3, 1]]);
  assert.deepEqual(await plan(), ['failed: a replacement is unhealthy']);
});

const withVolume = { HostVolumes: { data: { Name: 'data', Path: '/srv/data', ReadOnly: false } } };
const noNode = 'no node with fewer of its allocations suits it and has capacity';
const onFirst = { LTarget: '${node.unique.name}', RTarget: 'node-0', Operand: '=' };
const staying: readonly (readonly [string, Partial<TaskGroup>, string])[] = [
  [
    'a host volume that both nodes offer',
    { Volumes: { data: make(VolumeRequest, { Name: 'data', Type: 'host', Source: 'data' }) } },
    'it uses a host volume',
  ],
  [
    'a sticky disk',
    { EphemeralDisk: { Sticky: true, SizeMB: 150, Migrate: false } },
    'it keeps the data of its ephemeral_disk',
  ],
  ['a constraint to its node', { Constraints: [onFirst] }, noNode],
  ['an affinity for its node', { Affinities: [{ ...onFirst, Weight: 50 }] }, noNode],
];
for (const [name, group, reason] of staying)
  test(`a group with ${name} stays, and needs no attention`, async (t) => {
    const { plan, step, counts, issues } = await start(t, service(group), [withVolume, withVolume]);
    assert.deepEqual(await plan(), [`skipped: ${reason}`]);
    assert.deepEqual([await step(), counts(), await issues()], [0, [4, 0], []]);
  });

test('attention reports a group that runs on one node, until one allocation has moved', async (t) => {
  const { step, issues } = await start(t, service());
  assert.deepEqual(
    (await issues()).map(({ Kind, Severity, Command }) => [Kind, Severity, Command]),
    [['job-concentrated', 'medium', 'serai operator rebalance -namespace=default -job=web']],
  );
  await step();
  assert.deepEqual(await issues(), []);
});

test('the leader moves allocations to a returned node only with AutoRebalance, and after a minute', async (t) => {
  const { cluster, second, counts } = await start(t, service());
  await cluster.advance(90_000);
  assert.deepEqual(counts(), [4, 0]);
  second.goSilent();
  await cluster.until(() => cluster.state.node(second.id)?.Status === 'down', 60_000);
  const configure = (more: Partial<SchedulerConfiguration>) =>
    cluster.call(Operator_SchedulerSetConfiguration, {
      Config: make(SchedulerConfiguration, { SchedulerAlgorithm: 'binpack', ...more }),
    });
  await configure({ AutoRebalance: true });
  // A client that doesn't know the setting leaves it alone.
  await configure({});
  second.silent = false;
  await second.start();
  await cluster.advance(50_000);
  assert.deepEqual(counts(), [4, 0]);
  await cluster.advance(60_000);
  assert.deepEqual(counts(), [2, 2]);
});

test('a caller sees and moves only the jobs that it may read, and moves need node:write', async (t) => {
  const { cluster, value, ask, root, token } = await aclCluster(t);
  const holder = async (Name: string, nodes: string): Promise<string> => {
    const Rules = `namespace "blue" { policy = "read" }\nnode { policy = "${nodes}" }`;
    await value(root, `PUT /v1/acl/policy/${Name}`, { Name, Rules });
    return (await token(Name)).SecretID;
  };
  const viewer = await holder('viewer', 'read');
  const operator = await holder('operator', 'write');
  const Namespaces = [make(Namespace, { Name: 'blue' })];
  await cluster.call(Namespace_UpsertNamespaces, { Namespaces, AuthToken: root });
  await cluster.addNode();
  for (const namespace of ['default', 'blue'])
    await cluster.register(service({}, { Namespace: namespace }), { AuthToken: root });
  await cluster.settle();
  await cluster.addNode();
  const namespacesOf = async (as: string, method: string): Promise<string[]> =>
    (await value<RebalanceGroup[]>(as, `${method} /v1/operator/rebalance`))
      .map((each) => each.Namespace)
      .sort();
  assert.deepEqual(await namespacesOf(root, 'GET'), ['blue', 'default']);
  assert.deepEqual(await namespacesOf(viewer, 'GET'), ['blue']);
  assert.equal((await ask(viewer, 'PUT /v1/operator/rebalance')).status, 403);
  assert.equal((await ask(operator, 'PUT /v1/operator/rebalance?job=web')).status, 403);
  assert.deepEqual(await namespacesOf(operator, 'PUT'), ['blue']);
  await cluster.settle();
  const allocCounts = ['default', 'blue'].map((each) => cluster.state.allocsByJob(each, 'web').length);
  assert.deepEqual(allocCounts, [4, 5]);
});
