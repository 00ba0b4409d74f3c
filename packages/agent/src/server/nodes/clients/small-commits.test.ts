// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Job_Register, make, Node_UpdateAlloc, Resources } from '@serai/api';
import { MemoryEngine } from '#engine';
import { memoryServer, mockJob, mockNode, mockTask, mockTaskGroup } from '#testing';

test("a job with 300 allocations is placed and reported within etcd's default limit of 127 rows per commit", async (t) => {
  const engine = new MemoryEngine();
  engine.limits.maxChanges = 127;
  const server = memoryServer({ dependencies: { engine } });
  await server.start();
  t.after(() => server.stop());
  const { store, writes } = server.context;
  const nodes = Array.from({ length: 10 }, (_, i) => mockNode({ ID: `node-${i}`, SecretID: `secret-${i}` }));
  await writes.write('nodes', (tx) => {
    for (const node of nodes) tx.put('nodes', node);
  });
  const Tasks = [mockTask({ Resources: make(Resources, { CPU: 100, MemoryMB: 20 }) })];
  const Job = mockJob({ TaskGroups: [mockTaskGroup({ Count: 300, Networks: null, Tasks })] });
  const rpc = server.localCaller();
  await rpc.call(Job_Register, make(Job_Register.request, { Region: 'global', Job }));
  const signal = AbortSignal.timeout(60_000);
  while (store.snapshot().count('allocs') < 300) await store.snapshotAt(store.index + 1, { signal });

  const reports = nodes.map(({ ID }) =>
    store
      .snapshot()
      .allocsByNode(ID)
      .map((alloc) => ({ ...alloc, ClientStatus: 'running' })),
  );
  await Promise.all(
    reports
      .filter(({ length }) => length > 0)
      .map((Alloc) =>
        rpc.call(Node_UpdateAlloc, make(Node_UpdateAlloc.request, { Region: 'global', Alloc })),
      ),
  );
  const states = store
    .snapshot()
    .allocsByJob(Job.Namespace, Job.ID)
    .map(({ ClientStatus }) => ClientStatus);
  assert.deepEqual(states, Array(300).fill('running'));
});
