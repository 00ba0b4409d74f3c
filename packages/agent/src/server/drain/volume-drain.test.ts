// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HostVolume, make, VolumeDrain, zero } from '@serai/api';
import { aclCluster } from '#testing';
import { stampNow } from '../core/stamp.ts';
import { startOperation } from '../operations/start.ts';
import { volumeDrain } from './volume-drain.ts';

test('a drain is visible only to those who may see its volumes', async (t) => {
  const { cluster, root, value, token } = await aclCluster(t);
  const { context } = cluster.server;
  await value(root, 'PUT /v1/acl/policy/nodes', { Name: 'nodes', Rules: 'node { policy = "write" }' });
  await value(root, 'PUT /v1/acl/policy/shop', {
    Name: 'shop',
    Rules: 'namespace "shop" { capabilities = ["host-volume-read"] }',
  });
  const args = { Drain: zero(VolumeDrain), VolumeIDs: [], Namespaces: ['shop'], Ignored: [] };
  const request = { kind: volumeDrain, namespace: '', description: 'drain', locks: [], args, by: null };
  await context.writes.write('test', (tx) => startOperation(tx, request, stampNow(context)));
  const seen = async (...policies: string[]) =>
    (await value<unknown[]>((await token(...policies)).SecretID, 'GET /v1/operations')).length;
  assert.deepEqual([await seen('nodes'), await seen('nodes', 'shop')], [0, 1]);
});

test('a drain takes along a late volume of a further namespace only if its starter may move it', async (t) => {
  const { cluster, root, value, token } = await aclCluster(t);
  const { context } = cluster.server;
  const NodeID = (await cluster.addNode()).id;
  const volume = make(HostVolume, {
    ID: 'late',
    Name: 'late',
    Namespace: 'default',
    PluginID: 'mkdir',
    State: 'ready',
    NodeID,
  });
  await context.writes.write('test', (tx) => tx.put('hostVolumes', volume));
  const drainWith = async (Name: string) => {
    const Rules = `node { policy = "write" }\nnamespace "default" { capabilities = ["${Name}"] }`;
    await value(root, `PUT /v1/acl/policy/${Name}`, { Name, Rules });
    const by = context.authorizer.resolve((await token(Name)).SecretID);
    const args = { Drain: make(VolumeDrain, { NodeID }), VolumeIDs: [], Namespaces: [], Ignored: [] };
    const request = { kind: volumeDrain, namespace: '', description: Name, locks: [], args, by };
    await context.writes.write('test', (tx) => startOperation(tx, request, stampNow(context)));
    const row = () => cluster.state.list('operations').find(({ Description }) => Description === Name);
    await cluster.until(() => row()?.Status === 'failed', 60_000);
    return JSON.stringify([row()?.Args, row()?.Error]);
  };
  assert.match(await drainWith('host-volume-read'), /"Namespaces":\[\].*this token may not move/);
  // There is no other node.
  assert.match(await drainWith('host-volume-write'), /"Namespaces":\["default"\].*late is still on the node/);
});
