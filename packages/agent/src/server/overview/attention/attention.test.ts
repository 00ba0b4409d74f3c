// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import {
  type Attention,
  type AttentionItem,
  conditionAttributes,
  make,
  Node_Register,
  Overview_Attention,
  Resources,
} from '@serai/api';
import { must } from '#base';
import {
  aclCluster,
  mockBatchJob,
  mockJob,
  mockTask,
  mockTaskGroup,
  mockUpdate,
  TestCluster,
} from '#testing';

const attention = async (cluster: TestCluster, Namespace = '*'): Promise<Attention> =>
  must((await cluster.call(Overview_Attention, { Namespace })).Attention, 'attention');

const kinds = ({ Items }: Attention): string[] => (Items ?? []).map(({ Kind }) => Kind);

const one = (found: Attention, kind: string): AttentionItem =>
  must(
    (found.Items ?? []).find(({ Kind }) => Kind === kind),
    `${kind} among ${kinds(found).join(', ')}`,
  );

const large = (ID: string, MemoryMB: number, Count = 1) =>
  mockJob({
    ID,
    TaskGroups: [
      mockTaskGroup({
        Count,
        Networks: null,
        Tasks: [mockTask({ Resources: make(Resources, { CPU: 100, MemoryMB }) })],
      }),
    ],
  });

const never = {
  Attempts: 0,
  Interval: 0,
  Delay: 0,
  DelayFunction: 'constant',
  MaxDelay: 0,
  Unlimited: false,
};

async function start(t: TestContext): Promise<TestCluster> {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(2);
  return cluster;
}

describe('issues that need attention', () => {
  test('a healthy cluster has no issues', async (t) => {
    const cluster = await start(t);
    await cluster.run(mockJob({ ID: 'web' }));
    const found = await attention(cluster);
    assert.deepEqual([found.Items, found.Totals, found.Hidden], [[], { high: 0, medium: 0, low: 0 }, []]);
  });

  test('an unplaced job is reported with its requirement, the free capacity and the smallest fix', async (t) => {
    const cluster = await start(t);
    await cluster.run(large('big', 9000, 3));
    const item = one(await attention(cluster), 'job-unplaced');
    assert.deepEqual([item.Severity, item.Object, item.ID, item.Count], ['high', 'job', 'big', 3]);
    assert.match(item.Why, /^needs 8\.7 GiB memory, but no node has more than 8 GiB free$/);
    assert.equal(item.Next, 'request at most 8 GiB memory instead of 8.7 GiB');
    assert.equal(item.Command, 'serai job placement -namespace=default big');
    assert.equal(Date.parse(item.Since) > 0, true);
    await cluster.stopJob('big');
    assert.deepEqual(kinds(await attention(cluster)), []);
  });

  test('a job with a crashing task is reported', async (t) => {
    const cluster = await start(t);
    for (const node of cluster.nodes) node.outcome = () => ({ status: 'failed' });
    await cluster.run(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 1 })] }));
    await cluster.advance(60_000);
    const found = await attention(cluster);
    assert.ok(
      kinds(found).some((kind) => /task-crashing|job-incomplete/.test(kind)),
      kinds(found).join(', '),
    );
  });

  test('one underlying problem is reported as one issue', async (t) => {
    const cluster = await start(t);
    for (const node of cluster.nodes) node.outcome = () => ({ status: 'failed', healthy: false });
    const group = mockTaskGroup({ Count: 1, Update: mockUpdate(), ReschedulePolicy: never });
    await cluster.run(mockJob({ ID: 'web', TaskGroups: [group] }));
    assert.equal(cluster.state.latestDeployment('default', 'web')?.Status, 'failed');
    assert.deepEqual(kinds(await attention(cluster)), ['deployment-failed']);
  });

  test('a failed batch job is reported', async (t) => {
    const cluster = await start(t);
    for (const node of cluster.nodes) node.outcome = () => ({ status: 'failed' });
    const group = mockTaskGroup({
      Count: 1,
      Migrate: null,
      ReschedulePolicy: never,
    });
    await cluster.run(mockBatchJob({ ID: 'sums', TaskGroups: [group] }));
    assert.equal(one(await attention(cluster), 'job-failed').What, 'sums failed');
  });

  test('down nodes are reported individually, and grouped if there are many', async (t) => {
    const cluster = await start(t);
    const [first] = cluster.nodes;
    first?.goSilent();
    await cluster.until(() => cluster.state.node(first?.id ?? '')?.Status === 'down', 60_000);
    const item = one(await attention(cluster), 'node-down');
    assert.deepEqual([item.ID, item.Severity, item.Count], [first?.id, 'high', 1]);
    assert.equal(item.Command, 'serai up');
    const more = await cluster.addNodes(5, { Datacenter: 'dc2' });
    for (const node of more) node.goSilent();
    await cluster.until(() => more.every(({ id }) => cluster.state.node(id)?.Status === 'down'), 120_000);
    const many = (await attention(cluster)).Items?.filter(({ Kind }) => Kind === 'node-down') ?? [];
    assert.deepEqual(many.map(({ Count }) => Count).sort(), [1, 5]);
  });

  test('a node under pressure is the last resort, and one with a failure gets nothing until it recovers', async (t) => {
    const cluster = await start(t);
    const report = async (at: number, kind?: 'pressure' | 'failure'): Promise<void> => {
      const { node } = must(cluster.nodes[at], 'node');
      const conditions = conditionAttributes(kind ? [{ kind, id: 'disk', what: 'it is full', fix: '' }] : []);
      await cluster.call(Node_Register, {
        Node: { ...node, Attributes: { ...node.Attributes, ...conditions } },
      });
      await cluster.settle();
    };
    const nodesOf = (id: string): string[] => cluster.live(id).map(({ NodeName }) => NodeName);
    await report(0, 'pressure');
    await cluster.run(large('first', 100, 3));
    assert.deepEqual(nodesOf('first'), ['node-1', 'node-1', 'node-1']);
    await report(1, 'failure');
    await cluster.run(large('second', 100));
    assert.deepEqual(nodesOf('second'), ['node-0']);
    await report(0, 'failure');
    await cluster.run(large('third', 100));
    assert.match(one(await attention(cluster), 'job-unplaced').Why, /2 nodes are unhealthy/);
    await report(1);
    assert.deepEqual([nodesOf('third'), nodesOf('first').length], [['node-1'], 3]);
  });

  test('healthy canaries are reported as awaiting promotion', async (t) => {
    const cluster = await start(t);
    const web = (CPU: number) =>
      mockJob({
        ID: 'web',
        Update: mockUpdate({ Canary: 1 }),
        TaskGroups: [
          mockTaskGroup({
            Count: 2,
            Update: mockUpdate({ Canary: 1, MinHealthyTime: 0 }),
            Tasks: [mockTask({ Resources: make(Resources, { CPU, MemoryMB: 64 }) })],
          }),
        ],
      });
    await cluster.run(web(100));
    await cluster.advance(30_000);
    await cluster.run(web(110));
    await cluster.advance(30_000);
    const item = one(await attention(cluster), 'deployment-promote');
    assert.match(item.Command, /^serai deployment promote -namespace=default [0-9a-f]{8}$/);
  });

  test("issues are limited to the caller's namespace, and names in suggested commands are shell-quoted", async (t) => {
    const cluster = await start(t);
    await cluster.run(large("it's$(id)", 9000));
    const item = one(await attention(cluster, 'default'), 'job-unplaced');
    assert.equal(item.Command, "serai job placement -namespace=default 'it'\\''s$(id)'");
    assert.deepEqual(kinds(await attention(cluster, 'prod')), []);
  });
});

test('a section that the caller may not read is listed as hidden, and the others are still returned', async (t) => {
  const { cluster, value, ask, root, token } = await aclCluster(t);
  const policy = (name: string, Rules: string): Promise<unknown> =>
    value(root, `PUT /v1/acl/policy/${name}`, { Name: name, Rules });
  await policy('reader', 'namespace "default" { policy = "read" }');
  await policy('other', 'namespace "prod" { policy = "read" }');
  await cluster.addNode();
  await value(root, 'PUT /v1/jobs', { Job: large('big', 9000) });
  await cluster.settle();
  const seen = async (as: string): Promise<Attention> => value(as, 'GET /v1/operator/attention');
  const all = await seen(root);
  assert.deepEqual([kinds(all), all.Hidden], [['job-unplaced'], []]);
  const { SecretID: reader } = await token('reader');
  const part = await seen(reader);
  assert.deepEqual(kinds(part), ['job-unplaced']);
  assert.deepEqual(
    part.Hidden?.map(({ Part, Needed }) => `${Part}: ${Needed}`),
    ['nodes: node:read', 'certificates: operator:read', 'tokens: management', 'servers: agent:read'],
  );
  const { SecretID: other } = await token('other');
  assert.deepEqual(kinds(await seen(other)), [], 'jobs of another namespace');
  assert.equal((await ask('', 'GET /v1/operator/attention')).status, 403);
});
