// SPDX-License-Identifier: MPL-2.0
// What the servers don't ask of Nomad's clients in a mixed cluster. Each test compares one with a client of Serai.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Allocations_Exec, Job_Restart, make } from '@serai/api';
import { minuteMs, must } from '#base';
import { frameError } from '#rpc';
import { memoryServerOptions, mockJob, mockNode, seraiAttributes, TestCluster } from '#testing';
import type { BackupContext } from '../../../src/server/backup/context.ts';
import { NodeOrder } from '../../../src/server/backup/node-order.ts';
import { nodeOfServer } from '../../../src/server/cluster/node-server.ts';

/** Starts a cluster with one client of each kind, and an allocation on each. */
async function mixedCluster(t: TestContext) {
  const heartbeat = { ...memoryServerOptions.heartbeat, failoverTtlMs: 0 };
  const cluster = await TestCluster.start(t, { options: { heartbeat } });
  const add = async (Name: string, attributes: object) => {
    const node = await cluster.addNode({ Name, Attributes: { ...mockNode().Attributes, ...attributes } });
    const Constraints = [{ LTarget: '${node.unique.name}', Operand: '=', RTarget: Name }];
    const TaskGroups = (mockJob().TaskGroups ?? []).map((group) => ({ ...group, Count: 1 }));
    await cluster.run(mockJob({ ID: Name, Constraints, TaskGroups }));
    return { node, alloc: must(cluster.live(Name)[0], 'allocation') };
  };
  return { cluster, nomad: await add('nomad', {}), serai: await add('serai', seraiAttributes) };
}

test("a new leader waits five minutes for Nomad's client, which reconnects slowly", async (t) => {
  const { cluster, nomad, serai } = await mixedCluster(t);
  const statuses = () => [nomad, serai].map(({ node }) => cluster.state.node(node.id)?.Status);
  for (const { node } of [nomad, serai]) node.silent = true;
  await cluster.restart();
  await cluster.advance(4 * minuteMs);
  assert.deepEqual(statuses(), ['ready', 'down']);
  await cluster.advance(2 * minuteMs);
  assert.deepEqual(statuses(), ['down', 'down']);
});

test("Nomad's client takes no part in a rolling restart", async (t) => {
  const { cluster, nomad, serai } = await mixedCluster(t);
  const restart = ({ alloc }: typeof nomad) =>
    cluster.call(Job_Restart, { JobID: alloc.JobID, AllocIDs: [alloc.ID], BatchSize: 1 });
  await assert.rejects(restart(nomad), { status: 501, message: /"nomad" runs Nomad/ });
  await restart(serai);
});

test("Nomad's client gets no command whose user or directory it would ignore", async (t) => {
  const { cluster, nomad, serai } = await mixedCluster(t);
  const errorOf = async ({ alloc }: typeof nomad): Promise<string> => {
    const given = { Region: 'global', AllocID: alloc.ID, Task: 'web', Container: { WorkDir: '/' } };
    const stream = await cluster.rpc.stream(Allocations_Exec, make(Allocations_Exec.request, given as never));
    let text = '';
    for await (const frame of stream.frames()) text += frameError(frame)?.message ?? '';
    return text;
  };
  assert.match(await errorOf(nomad), /runs Nomad, which can't choose/);
  assert.match(await errorOf(serai), /No path to node/);
});

test("a backup does not wait for Nomad's client", async (t) => {
  const { cluster, nomad, serai } = await mixedCluster(t);
  const send = ({ node }: typeof nomad) => {
    const context = cluster.server.context as BackupContext;
    const onProgress = (): never => assert.fail('it waits');
    return NodeOrder.start({ NodeID: node.id, Action: 'backup' }, { context, signal: t.signal, onProgress });
  };
  await assert.rejects(send(nomad), /node nomad runs Nomad, which has no backups/);
  await assert.rejects(send(serai), /it waits/);
});

test("a service that Nomad's client has not reported does not count as unregistered", async (t) => {
  const { cluster, nomad, serai } = await mixedCluster(t);
  const areComplete = [nomad, serai].map(({ alloc }) => cluster.state.reportedChecks(alloc).isComplete);
  assert.deepEqual(areComplete, [false, true]);
});

test("only Nomad's client belongs to a server's machine by its name", async (t) => {
  const { cluster } = await mixedCluster(t);
  const found = ['nomad', 'serai'].map((name) => nodeOfServer(cluster.state, { id: 'server', name })?.Name);
  assert.deepEqual(found, ['nomad', undefined]);
});
