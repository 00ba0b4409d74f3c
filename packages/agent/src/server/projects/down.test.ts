// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  ClientHostVolume_CheckSeed,
  ClientHostVolume_Delete,
  HostVolume,
  make,
  Node_Register,
  Project_Down,
} from '@serai/api';
import { must } from '#base';
import { hostVolumePrefixes, tasksOf } from '#model';
import { connectionError } from '#rpc';
import { deleteHostVolume } from '#state';
import { aclCluster, FakeRpc, mockProjectJob, seraiAttributes, TestCluster, TestProject } from '#testing';

/** Runs a project with a volume, on a node that the server can't call yet. */
async function start(t: TestContext, Source = 'shop--data', SeedMode = '') {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode(seraiAttributes);
  const data = { Name: 'data', Type: 'host', Source, Create: true };
  const VolumeMounts = SeedMode ? [{ Volume: 'data', Destination: '/data', Seed: 'local/a', SeedMode }] : [];
  const Tasks = tasksOf(mockProjectJob('one')).map((task) => ({ ...task, VolumeMounts }));
  await project.ends(project.submit(mockProjectJob('one', { web: { Volumes: { data }, Tasks } })));
  const waitingPurge = async () => {
    const started = cluster.call(Project_Down, { JobID: 'shop', Purge: true });
    const { ID } = (await started).Operation;
    await cluster.advance(20_000, 500);
    assert.equal(cluster.state.get('operations', ID)?.Status, 'running');
    return { ends: (status?: string) => project.ends(started, status) };
  };
  return {
    cluster,
    project,
    waitingPurge,
    volume: must(cluster.state.hostVolumesOf('default')[0], 'volume'),
  };
}

test('a purge waits for a ready node to connect, also after a lost call', async (t) => {
  const { cluster, volume, waitingPurge } = await start(t);
  const purge = await waitingPurge();
  const client = new FakeRpc();
  let calls = 0;
  client.on(ClientHostVolume_Delete, () =>
    calls++ === 0 ? Promise.reject(connectionError('lost', 'EOF')) : {},
  );
  cluster.server.context.nodes.bind(volume.NodeID, client, () => true);
  assert.match(await purge.ends(), /Deleted host volume/);
  assert.deepEqual([calls, cluster.state.hostVolumesOf('default')], [2, []]);
});

test('a purge gives up on a node that never connects, and keeps the volume', async (t) => {
  const { cluster, volume, waitingPurge } = await start(t);
  const purge = await waitingPurge();
  assert.match(await purge.ends('failed'), /No path to node/);
  assert.ok(cluster.state.hostVolume(volume.ID));
});

test('a purge waits until the node stops offering a volume that an earlier leader has deleted', async (t) => {
  const { cluster, volume, waitingPurge } = await start(t);
  const { ID, Name } = volume;
  const { node } = cluster.nodeOf(must(cluster.live('shop')[0], 'allocation'));
  const HostVolumes = { [Name]: { ID, Name, Path: '/data', ReadOnly: false } };
  await cluster.call(Node_Register, { Node: { ...node, HostVolumes } });
  await cluster.server.context.writes.write('delete host volume', (tx) => deleteHostVolume(tx, ID));
  const purge = await waitingPurge();
  await cluster.call(Node_Register, { Node: node });
  assert.doesNotMatch(await purge.ends(), /has not reported/);
});

test('a purge deletes a kept volume only if its node confirms that it is unwritten, unless it is data', async (t) => {
  for (const [Purge, IsUnwritten, left, kind = 'files', mode = ''] of [
    [true, true, 0],
    [true, false, 1],
    [true, undefined, 1],
    [false, true, 1],
    [true, true, 0, 'path'],
    [true, true, 0, 'files', 'files'],
    [true, true, 1, 'files', 'data'],
  ] as const) {
    const { cluster, project, volume } = await start(t, `shop--${kind}.site-0123abcd`, mode);
    // A declaration outlasts a release that leaves its mount out.
    if (mode) await project.ends(project.submit(mockProjectJob('two')));
    const client = new FakeRpc();
    client.on(ClientHostVolume_Delete, () => ({}));
    client.on(ClientHostVolume_CheckSeed, () =>
      IsUnwritten === undefined ? Promise.reject(new Error('unknown method')) : { IsUnwritten },
    );
    cluster.server.context.nodes.bind(volume.NodeID, client, () => true);

    await project.ends(
      cluster.call(Project_Down, { JobID: 'shop', Purge, Volumes: true, KeptVolumes: [volume.Name] }),
    );
    assert.equal(cluster.state.hostVolumesOf('default').length, left);
  }
});

test("a purge is refused before it stops anything if the token may not delete the project's volumes", async (t) => {
  const { cluster, root, value, ask, token } = await aclCluster(t);
  await value(root, 'PUT /v1/acl/policy/write', {
    Name: 'write',
    Rules: 'namespace "default" { policy = "write" }',
  });
  const data = {
    Name: 'data',
    Type: 'host',
    Source: `${hostVolumePrefixes('default', 'shop')[0]}data`,
    Create: true,
  };
  await cluster.register(mockProjectJob('one', { web: { Volumes: { data } } }), { AuthToken: root });
  await cluster.server.context.writes.write('add volume', (tx) =>
    tx.put('hostVolumes', make(HostVolume, { ID: 'v', Namespace: 'default', Name: data.Source })),
  );

  const { status, text } = await ask((await token('write')).SecretID, 'PUT /v1/project/shop/down', {
    Purge: true,
  });
  assert.equal(status, 403, text);
});
