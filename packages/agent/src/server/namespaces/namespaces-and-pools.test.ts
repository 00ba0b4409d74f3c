// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  Job_Register,
  Job_Validate,
  make,
  Namespace,
  Namespace_DeleteNamespaces,
  Namespace_GetNamespace,
  Namespace_UpsertNamespaces,
  NamespaceCapabilities,
  NodePool,
  NodePool_DeleteNodePools,
  NodePool_GetNodePool,
  NodePool_ListJobs,
  NodePool_ListNodes,
  NodePool_UpsertNodePools,
} from '@serai/api';
import { mockJob, mockTaskGroup, TestCluster } from '#testing';
import { maxObjectsPerRequest } from './namespace-endpoints.ts';

const dev = (fields: Partial<Namespace> = {}): Namespace => make(Namespace, { Name: 'dev', ...fields });
const gpu = (fields: Partial<NodePool> = {}): NodePool => make(NodePool, { Name: 'gpu', ...fields });
const job = (ID: string, fields: object = {}) =>
  mockJob({
    ID,
    TaskGroups: [mockTaskGroup({ Count: 1 })],
    ...fields,
  });

describe('namespaces', () => {
  test('cannot differ only in case', async (t) => {
    const cluster = await TestCluster.start(t);
    const put = (...names: string[]) =>
      cluster.call(Namespace_UpsertNamespaces, { Namespaces: names.map((Name) => dev({ Name })) });
    await put('Prod');
    await assert.rejects(put('prod'), /"prod" differs from "Prod" only in case/);
    await assert.rejects(put('qa', 'QA'), /only in case/);
    await put('Prod');
  });

  test('can be created and updated, and their hash reflects their content', async (t) => {
    const cluster = await TestCluster.start(t);
    const read = async () => (await cluster.call(Namespace_GetNamespace, { Name: 'dev' })).Namespace;
    const { Index } = await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [dev()] });
    const first = await read();
    assert.deepEqual([first?.CreateIndex, first?.ModifyIndex], [Index, Index]);
    await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [dev({ Description: 'small' })] });
    const second = await read();
    assert.deepEqual([second?.Description, second?.CreateIndex], ['small', Index]);
    assert.notEqual(second?.Hash, first?.Hash);
    await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [dev()] });
    assert.equal((await read())?.Hash, first?.Hash);
  });

  test('are rejected with the reason if invalid', async (t) => {
    const cluster = await TestCluster.start(t);
    const put = (namespaces: readonly Namespace[]) =>
      cluster.call(Namespace_UpsertNamespaces, { Namespaces: namespaces });
    await assert.rejects(put([]), { status: 500, message: 'must specify at least one namespace to upsert' });
    await assert.rejects(put([dev(), dev({ Name: 'a b' })]), { status: 500, message: /invalid name "a b"/ });
    assert.equal(
      (await cluster.call(Namespace_GetNamespace, { Name: 'dev' })).Namespace,
      null,
      'all or none',
    );
    const many = Array.from({ length: maxObjectsPerRequest + 1 }, (_, i) => dev({ Name: `n${i}` }));
    await assert.rejects(put(many), { code: 'limit' });
  });

  test('cannot be deleted while they have non-terminal jobs or allocations', async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.addNode();
    const remove = () => cluster.call(Namespace_DeleteNamespaces, { Namespaces: ['dev'] });
    await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [dev()] });
    await cluster.call(Job_Register, { Namespace: 'dev', Job: job('web', { Namespace: 'dev' }) });
    await cluster.settle();
    await assert.rejects(remove(), {
      status: 500,
      message: /namespace "dev" has non-terminal jobs in regions: \[global\][\s\S]*non-terminal allocations/,
    });
    await assert.rejects(
      cluster.call(Namespace_DeleteNamespaces, { Namespaces: [] }),
      /at least one namespace/,
    );
    await assert.rejects(cluster.call(Namespace_DeleteNamespaces, { Namespaces: ['default'] }), {
      message: 'can not delete default namespace',
    });
  });

  test('restrict the drivers of their jobs, at both registration and validation', async (t) => {
    const cluster = await TestCluster.start(t);
    const Capabilities = make(NamespaceCapabilities, { EnabledTaskDrivers: ['none'] });
    await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [dev({ Capabilities })] });
    const Job = job('web', { Namespace: 'dev' });
    await assert.rejects(cluster.call(Job_Register, { Namespace: 'dev', Job }), {
      status: 500,
      message: /used task driver "\w+" is not allowed in namespace "dev"/,
    });
    const { Error: text } = await cluster.call(Job_Validate, { Namespace: 'dev', Job });
    assert.match(text, /is not allowed in namespace "dev"/);
    await cluster.call(Job_Register, { Namespace: 'default', Job: job('web') });
  });
});

describe('node pools', () => {
  test('can be created and updated, and have their own jobs and nodes', async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.call(NodePool_UpsertNodePools, { NodePools: [gpu({ Description: 'a' })] });
    await cluster.call(NodePool_UpsertNodePools, { NodePools: [gpu({ Description: 'b' })] });
    const { NodePool: pool } = await cluster.call(NodePool_GetNodePool, { Name: 'gpu' });
    assert.equal(pool?.Description, 'b');
    const inPool = await cluster.addNode({ NodePool: 'gpu' });
    await cluster.addNode();
    await cluster.register(job('a', { NodePool: 'gpu' }));
    await cluster.register(job('b'));
    const jobs = async (Name: string) =>
      ((await cluster.call(NodePool_ListJobs, { Name })).Jobs ?? []).map(({ ID }) => ID);
    const nodes = async (Name: string) => (await cluster.call(NodePool_ListNodes, { Name })).Nodes ?? [];
    assert.deepEqual([await jobs('gpu'), await jobs('default'), await jobs('all')], [['a'], ['b'], []]);
    assert.deepEqual(
      (await nodes('gpu')).map(({ ID }) => ID),
      [inPool.id],
    );
    assert.deepEqual([(await nodes('all')).length, (await nodes('nope')).length], [2, 0]);
    const [alloc] = cluster.live('a');
    assert.equal(alloc?.NodeID, inPool.id, 'its allocation is on the node of the pool');
  });

  test('are created by the first node that names them', async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.addNode({ NodePool: 'edge' });
    const { NodePool: pool } = await cluster.call(NodePool_GetNodePool, { Name: 'edge' });
    assert.equal(pool?.Name, 'edge');
    await assert.rejects(cluster.call(NodePool_DeleteNodePools, { Names: ['edge'] }), {
      message: /node pool "edge" has nodes in regions: \[global\]/,
    });
  });

  test('are rejected with the reason if the pool is invalid', async (t) => {
    const cluster = await TestCluster.start(t);
    const put = (...NodePools: NodePool[]) => cluster.call(NodePool_UpsertNodePools, { NodePools });
    const remove = (...Names: string[]) => cluster.call(NodePool_DeleteNodePools, { Names });
    await assert.rejects(put(), /must specify at least one node pool to upsert/);
    await assert.rejects(put(gpu({ Name: 'a b' })), {
      status: 400,
      message: /invalid node pool "a b".*invalid name/s,
    });
    await assert.rejects(put(gpu({ Name: 'all' })), /modifying node pool "all" is not allowed/);
    await assert.rejects(remove(), /must specify at least one node pool to delete/);
    await assert.rejects(remove(''), { status: 400, message: 'node pool name is empty' });
    await assert.rejects(remove('nope'), { status: 500, message: 'node pool nope not found' });
    await assert.rejects(cluster.register(job('x', { NodePool: 'nope' })), /nonexistent node pool "nope"/);
  });
});
