// SPDX-License-Identifier: MPL-2.0
// Tests the data that is sent with allocations to Nomad clients only.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Alloc_GetAlloc, Alloc_GetAllocs, type Allocation, make, Vault } from '@serai/api';
import { snappyDecode } from '#base';
import { mockAlloc, mockJob, mockNode, mockTask, mockTaskGroup, TestCluster } from '#testing';
import { verifyWorkload } from '../keyring/workload-identities.ts';

const secret = (digit: string): string => `${digit}0000000-0000-4000-8000-000000000000`;

async function stage(t: Parameters<typeof TestCluster.start>[0], fields: Parameters<typeof mockJob>[0] = {}) {
  const cluster = await TestCluster.start(t);
  const nomad = mockNode({ ID: 'n1', SecretID: secret('1') });
  const own = mockNode({
    ID: 'n2',
    SecretID: secret('2'),
    Attributes: { ...nomad.Attributes, 'serai.version': '0.6.0' },
  });
  const job = mockJob({
    ID: 'web',
    Dispatched: true,
    Payload: Buffer.from('hello').toString('base64'),
    ...fields,
  });
  const history = [{ Field: 0, Value: 'lost', Time: '2026-01-01T00:00:00Z' }];
  const allocs = [nomad, own].map(({ ID }) =>
    mockAlloc({ ID: `a-${ID}`, NodeID: ID, Job: job, JobID: job.ID, AllocStates: history }),
  );
  await cluster.server.context.writes.write('test', (tx) => {
    for (const node of [nomad, own]) tx.put('nodes', node);
    tx.put('jobs', job);
    for (const alloc of allocs) tx.put('allocs', alloc);
  });
  const ask = async (AuthToken: string, id: string): Promise<Allocation> => {
    const { Allocs } = await cluster.call(Alloc_GetAllocs, { AllocIDs: [id], AuthToken });
    return Allocs?.[0] ?? assert.fail('no allocation');
  };
  return { cluster, ask };
}

test('a Nomad client gets a stable identity for each task, and compressed payloads', async (t) => {
  const { cluster, ask } = await stage(t);
  const alloc = await ask(secret('1'), 'a-n1');
  const [task = ''] = Object.keys(alloc.SignedIdentities ?? {});
  assert.equal(task, alloc.Job?.TaskGroups?.[0]?.Tasks?.[0]?.Name);
  const token = alloc.SignedIdentities?.[task] ?? '';
  const checked = verifyWorkload(cluster.server.context, token);
  assert.ok(checked.kind === 'valid' && checked.alloc.ID === 'a-n1' && checked.claims.nomad_task === task);
  assert.equal((await ask(secret('1'), 'a-n1')).SignedIdentities?.[task], token);
  assert.equal(snappyDecode(Buffer.from(alloc.Job?.Payload ?? '', 'base64'), 100).toString(), 'hello');
  assert.deepEqual(alloc.AllocStates?.[0]?.Field, 0, 'a number, as Nomad reads it');
});

test('identities are withheld from other nodes, callers without the node secret and API readers', async (t) => {
  const { cluster, ask } = await stage(t);
  for (const [token, id] of [
    [secret('2'), 'a-n1'],
    ['', 'a-n1'],
    [secret('9'), 'a-n1'],
    [secret('2'), 'a-n2'],
  ] as const)
    assert.equal((await ask(token, id)).SignedIdentities, undefined, `${token} ${id}`);
  const { Alloc } = await cluster.call(Alloc_GetAlloc, { AllocID: 'a-n1', AuthToken: secret('1') });
  assert.equal(Alloc?.SignedIdentities, undefined);
});

test('Serai clients get uncompressed payloads', async (t) => {
  const { ask } = await stage(t);
  const { Job, AllocStates } = await ask(secret('2'), 'a-n2');
  assert.equal(Buffer.from(Job?.Payload ?? '', 'base64').toString(), 'hello');
  assert.equal(AllocStates, null);
});

test('a Nomad client gets the name of the default Vault and Consul cluster', async (t) => {
  const Tasks = [
    mockTask({ Name: 'a', Vault: make(Vault, {}), Consul: { Namespace: '' } }),
    mockTask({ Name: 'b', Vault: make(Vault, { Cluster: 'other' }) }),
    mockTask({ Name: 'c' }),
  ];
  const { ask } = await stage(t, { TaskGroups: [mockTaskGroup({ Tasks })] });
  const tasks = (await ask(secret('1'), 'a-n1')).Job?.TaskGroups?.[0]?.Tasks ?? [];
  assert.deepEqual(
    tasks.map((task) => task.Vault?.Cluster),
    ['default', 'other', undefined],
  );
  assert.equal(tasks[0]?.Consul?.Cluster, 'default');
});
