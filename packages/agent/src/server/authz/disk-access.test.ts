// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FileSystem_Snapshot, make, Node_UpdateDrain, Node_UpdateStatus, zeroTime } from '@serai/api';
import { payloads } from '#rpc';
import { aclCluster, FakeRpc, mockJob, mockTaskGroup } from '#testing';

test("an allocation's disk is readable by the node of its replacement, and by users who may read its files", async (t) => {
  const { cluster, root, token, value } = await aclCluster(t);
  const first = await cluster.addNode();
  await cluster.run(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 1 })] }), { AuthToken: root });
  const AllocID = cluster.live('web')[0]?.ID ?? '';
  const client = new FakeRpc();
  client.onStream(FileSystem_Snapshot, async function* () {
    yield { Error: null, Payload: Buffer.from('disk') };
  });
  const caller = cluster.server.localCaller({ reverse: client });
  t.after(() => caller.stop());
  const { ID: NodeID, SecretID: AuthToken } = first.node;
  await caller.call(
    Node_UpdateStatus,
    make(Node_UpdateStatus.request, { Region: 'global', NodeID, Status: 'ready', AuthToken }),
  );
  const read = async (as: string): Promise<string> => {
    const args = { Region: 'global', Namespace: 'default', AllocID, Ended: true, AuthToken: as };
    let text = '';
    for await (const piece of payloads(await cluster.rpc.stream(FileSystem_Snapshot, args)))
      text += Buffer.from(piece).toString();
    return text;
  };

  const heir = await cluster.addNode();
  const stranger = await cluster.addNode({ SchedulingEligibility: 'ineligible' });
  await assert.rejects(read(heir.node.SecretID), { status: 404 });
  await cluster.rpc.call(
    Node_UpdateDrain,
    make(Node_UpdateDrain.request, {
      Region: 'global',
      NodeID,
      DrainStrategy: {
        Deadline: 3600e9,
        IgnoreSystemJobs: false,
        ForceDeadline: zeroTime,
        StartedAt: zeroTime,
      },
      AuthToken: root,
    }),
  );
  await cluster.until(() => cluster.live('web').some((alloc) => alloc.NodeID === heir.id), 60_000);

  assert.equal(await read(heir.node.SecretID), 'disk');
  await assert.rejects(read(stranger.node.SecretID), { status: 404 });
  await assert.rejects(read(''), { status: 403 });
  const rules = (capability: string): object => ({
    Name: capability,
    Rules: `namespace "default" { capabilities = ["${capability}"] }`,
  });
  for (const name of ['read-fs', 'read-job']) await value(root, `PUT /v1/acl/policy/${name}`, rules(name));
  assert.equal(await read((await token('read-fs')).SecretID), 'disk');
  await assert.rejects(read((await token('read-job')).SecretID), { status: 403 });
});
