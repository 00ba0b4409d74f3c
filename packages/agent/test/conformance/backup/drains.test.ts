// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as api from '@serai/api';
import { openOperations } from '#state';
import { TestCluster } from '#testing';
import { database, Scene } from './scene.ts';

test('disabling a drain cancels its moves', async (t) => {
  const scene = await Scene.start(t);
  const { cluster } = scene;
  const [machine] = scene.machines;
  const NodeID = machine.node.id;
  await scene.addVolume();
  await cluster.run(database());
  const [before] = cluster.live('db');

  machine.hangs = ({ Action }) => (Action === 'copy' ? {} : undefined);
  const { Operation } = await cluster.call(api.Backup_Drain, {
    Drain: api.make(api.VolumeDrain, { NodeID }),
  });
  await cluster.until(() => scene.orders('copy').length > 0, 60_000);
  await cluster.call(api.Node_UpdateDrain, { NodeID, MarkEligible: true });
  machine.hangs = () => undefined;
  await cluster.until(() => openOperations(cluster.state).length === 0, 120_000);

  assert.equal(cluster.state.get('operations', Operation.ID)?.Status, 'canceled');
  assert.equal(cluster.state.node(NodeID)?.SchedulingEligibility, 'eligible');
  assert.equal(cluster.live('db')[0]?.ID, before?.ID);
});

test('the preview of a drain names the only server and the only ingress', async (t) => {
  const cluster = await TestCluster.start(t);
  const ingress = { 'serai.ingress': 'true' };
  const rolesOf = async (NodeID: string) => {
    const { Impact } = await cluster.call(api.Overview_Impact, { Action: 'drain', NodeID });
    return [Impact?.OnlyServer, Impact?.OnlyIngress];
  };

  const first = await cluster.addNode({
    Attributes: { ...ingress, [api.serverAttribute]: cluster.server.context.options.serverId },
  });
  assert.deepEqual(await rolesOf(first.id), [true, true]);

  const second = await cluster.addNode({ Attributes: ingress });
  assert.deepEqual(await rolesOf(first.id), [true, undefined]);
  assert.deepEqual(await rolesOf(second.id), [undefined, undefined]);
});
