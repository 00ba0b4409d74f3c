// SPDX-License-Identifier: MPL-2.0
// Lost allocations that continue when their node returns, and those that must not.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Alloc_Stop,
  DrainStrategy,
  Keyring_Rotate,
  make,
  Node_Deregister,
  Node_GetClientAllocs,
  Node_Register,
  Node_UpdateDrain,
  ServiceRegistration_Upsert,
  type TaskGroup,
  TaskState,
  Vault,
  VolumeMount,
  VolumeRequest,
} from '@serai/api';
import { must } from '#base';
import { newBackupSource, rootKeys } from '#state';
import { mockJob, mockNode, mockRegistration, mockTask, mockTaskGroup, TestCluster } from '#testing';
import { stampNow } from '../../../src/server/core/stamp.ts';
import { awaitsItsNode } from '../../../src/server/nodes/lost-allocs.ts';
import { holdVolumes, releaseVolumes } from '../../../src/server/volumes/holds.ts';

const Attributes = { ...mockNode().Attributes, 'serai.version': '0.6.0', 'unique.serai.boot_id': 'first' };
const db = (group: Partial<TaskGroup> = {}) =>
  mockJob({ ID: 'db', TaskGroups: [mockTaskGroup({ Count: 1, ...group })] });

/** Runs a job on the only node, and lets that miss its heartbeats while it waits for its next list of allocations. */
async function lose(t: TestContext, job = db()) {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode({ Attributes });
  await cluster.run(job);
  const alloc = must(cluster.live('db')[0], 'allocation');
  const status = (): string => {
    const row = cluster.state.alloc(alloc.ID);
    return `${row?.DesiredStatus} ${row?.ClientStatus}`;
  };
  const list = (MinQueryIndex: number) =>
    cluster.call(Node_GetClientAllocs, { NodeID: node.id, SecretID: node.node.SecretID, MinQueryIndex });
  const nextList = list((await list(0)).Index).catch(() => undefined);
  node.goSilent();
  await cluster.until(() => status() === 'stop lost', 200_000, 5_000);
  return { cluster, node, alloc, status, list, nextList };
}

test('an allocation that was never replaced continues, and its node never sees the stop', async (t) => {
  const { cluster, node, alloc, status, list, nextList } = await lose(t);
  await assert.rejects(list(0), /must send a heartbeat first/);
  await cluster.server.context.collectAll();
  await node.wake();
  await cluster.advance(1_000);
  assert.equal(status(), 'run running');
  assert.deepEqual((await nextList)?.Allocs, { [alloc.ID]: cluster.state.alloc(alloc.ID)?.AllocModifyIndex });
  assert.equal(cluster.allocs('db').length, 1);
  assert.deepEqual(cluster.blockedEvals(), []);
  const counts = cluster.state.jobSummary('default', 'db')?.Summary?.[alloc.TaskGroup];
  assert.deepEqual([counts?.Running, counts?.Lost, counts?.Queued], [1, 0, 0]);
});

test('a restarted agent can register its services before its first heartbeat', async (t) => {
  const { cluster, node, alloc } = await lose(t);
  await node.register();
  await cluster.call(ServiceRegistration_Upsert, {
    Services: [mockRegistration(alloc)],
    AuthToken: node.node.SecretID,
  });
  assert.equal(cluster.state.servicesByAlloc(alloc.ID).length, 1);
  await node.wake();
  assert.equal(cluster.state.node(node.id)?.Status, 'ready');
});

for (const [when, end] of [
  ['while it was lost', 'failed'],
  ['because its node saw the stop', 'complete'],
] as const)
  test(`a resumed allocation that ends ${when} is replaced at once`, async (t) => {
    const { cluster, node, alloc } = await lose(t);
    await node.wake();
    if (end === 'complete') await cluster.settle();
    node.force(alloc.ID, { status: end });
    await cluster.settle();
    assert.deepEqual(
      cluster.allocs('db').map(({ ClientStatus }) => ClientStatus),
      [end, 'running'],
    );
  });

test('an allocation continues while its replacement is still starting, and the replacement stops', async (t) => {
  const { cluster, node, alloc, status } = await lose(t);
  const other = await cluster.addNode({ Attributes });
  other.outcome = () => ({ status: 'pending' });
  await cluster.until(() => cluster.live('db').length === 1, 60_000);
  await cluster.server.context.collectAll();

  await node.wake();
  await cluster.advance(5_000);
  assert.equal(status(), 'run running');
  assert.deepEqual(
    cluster.live('db').map(({ ID }) => ID),
    [alloc.ID],
  );
  assert.equal(cluster.allocs('db').length, 2);
});

for (const [what, bootId, expected] of [
  ['an agent restart', 'first', 'run'],
  ['a reboot', 'second', 'stop'],
] as const)
  test(`after ${what}, an allocation whose scaled replacement runs but is not ready must ${expected}`, async (t) => {
    const { cluster, node, alloc } = await lose(t);
    const other = await cluster.addNode({ Attributes });
    other.outcome = () => ({ status: 'pending' });
    await cluster.until(() => cluster.live('db').length === 1, 60_000);
    const { ID } = must(cluster.live('db')[0], 'replacement');
    await cluster.run(db({ Count: 2 }));
    const TaskStates = { init: make(TaskState, { State: 'running' }) };
    await cluster.server.context.writes.write('start', (tx) =>
      tx.put('allocs', { ...must(tx.alloc(ID), 'replacement'), TaskStates }),
    );

    const Node = { ...node.node, Attributes: { ...Attributes, 'unique.serai.boot_id': bootId } };
    await cluster.call(Node_Register, { Node });
    await node.wake();
    assert.equal(cluster.state.alloc(alloc.ID)?.DesiredStatus, expected);
    assert.notEqual(cluster.state.alloc(ID)?.DesiredStatus, expected);
  });

const obstacles: Record<string, (lost: Awaited<ReturnType<typeof lose>>) => Promise<unknown>> = {
  'it was replaced': ({ cluster }) => cluster.addNode({ Attributes }),
  'its replacement became healthy and was lost too': async ({ cluster }) => {
    const other = await cluster.addNode({ Attributes });
    await cluster.until(() => cluster.live('db')[0]?.DeploymentStatus?.Healthy === true, 60_000);
    other.goSilent();
    await cluster.until(() => cluster.live('db').length === 0, 200_000, 5_000);
  },
  'its job was stopped and started': ({ cluster }) => cluster.stopJob('db').then(() => cluster.run(db())),
  'its job was purged and run again': ({ cluster }) =>
    cluster.stopJob('db', { purge: true }).then(() => cluster.run(db())),
  'its group was scaled down': ({ cluster }) => cluster.run(db({ Count: 0 })),
  'an operator stopped it': ({ cluster, alloc }) => cluster.call(Alloc_Stop, { AllocID: alloc.ID }),
  'its node was drained': ({ cluster, node }) =>
    cluster.call(Node_UpdateDrain, { NodeID: node.id, DrainStrategy: make(DrainStrategy, {}) }),
  'its node was removed': ({ cluster, node }) => cluster.call(Node_Deregister, { NodeID: node.id }),
  'its node was revoked': ({ cluster, node }) =>
    cluster.server.context.writes.write('revoke', (tx) =>
      tx.put('nodes', { ...must(tx.node(node.id), 'node'), StatusDescription: 'it was revoked' }),
    ),
};

for (const [name, happen] of Object.entries(obstacles))
  test(`a lost allocation stays stopped if ${name}`, async (t) => {
    const lost = await lose(t);
    await happen(lost);
    await lost.cluster.advance(5_000);
    await lost.node.register();
    await lost.node.wake();
    assert.equal(lost.status(), 'stop lost');
  });

test('a lost allocation stays stopped if a restore has taken its volume', async (t) => {
  const cluster = await TestCluster.start(t);
  const HostVolumes = { data: { Name: 'data', Path: '/data', ReadOnly: false } };
  const node = await cluster.addNode({ Attributes, HostVolumes });
  await cluster.run(
    db({
      Tasks: [mockTask({ VolumeMounts: [make(VolumeMount, { Volume: 'data', Destination: '/data' })] })],
      Volumes: { data: make(VolumeRequest, { Name: 'data', Type: 'host', Source: 'data' }) },
    }),
  );
  const rows = [
    newBackupSource({ ID: 'data', Kind: 'static', Namespace: 'default', Name: 'data', NodeID: node.id }),
  ];
  node.goSilent();
  await cluster.until(() => cluster.allocs('db')[0]?.ClientStatus === 'lost', 200_000, 5_000);
  const { context } = cluster.server;
  await context.writes.write('restore', (tx) => {
    holdVolumes(tx, rows, 'restore', stampNow(context));
    releaseVolumes(tx, 'restore', stampNow(context));
  });
  await node.wake();
  assert.equal(cluster.allocs('db')[0]?.DesiredStatus, 'stop');
});

test('a task with a Vault token continues, since its client replaces the revoked token', async (t) => {
  const { cluster, alloc } = await lose(t);
  const lost = must(cluster.state.alloc(alloc.ID), 'allocation');
  const { TaskGroups } = db({ Tasks: [mockTask({ Vault: make(Vault, {}) })] });
  const withVault = { ...lost, Job: { ...must(lost.Job, 'job'), TaskGroups } };
  assert.equal(awaitsItsNode(cluster.state, withVault), true);
});

test('a lost allocation keeps a retired signing key only while it may continue', async (t) => {
  const { cluster, alloc } = await lose(t);
  const { KeyID } = must(rootKeys(cluster.state)[0], 'key');
  await cluster.call(Keyring_Rotate, { Full: true });
  const remove = () => cluster.server.context.keyring.remove(KeyID, { force: false });
  await assert.rejects(remove(), /running tasks may hold identities/);
  await cluster.call(Alloc_Stop, { AllocID: alloc.ID });
  await remove();
});
