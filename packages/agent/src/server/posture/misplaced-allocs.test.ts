// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockJob, TestCluster } from '#testing';
import { MisplacedAllocFinder } from './misplaced-allocs.ts';

test('repeated searches follow new allocations and changed pools without reading the other allocations', async (t) => {
  const cluster = await TestCluster.start(t);
  const { id } = await cluster.addNode();
  const { writes } = cluster.server.context;
  const finder = new MisplacedAllocFinder();
  const count = (): number => {
    const found = finder.find(cluster.state);
    assert.deepEqual(found, new MisplacedAllocFinder().find(cluster.state));
    return found.length;
  };
  await cluster.run(mockJob({ ID: 'web' }));
  const [alloc, ...others] = cluster.live('web');
  const node = cluster.state.node(id);
  assert.ok(alloc && node);
  assert.equal(count(), 0);
  const { state } = cluster;
  const reads = t.mock.getter(state, 'allocOutlines').mock;
  finder.find(state);
  assert.equal(reads.callCount(), 0);

  await writes.write('move node', (tx) => tx.put('nodes', { ...node, NodePool: 'other' }));
  assert.deepEqual([count(), count()], [others.length + 1, others.length + 1]);
  await writes.write('add allocation', (tx) =>
    tx.put('allocs', { ...alloc, ID: 'new', CreateIndex: tx.index }),
  );
  assert.equal(count(), others.length + 2);
  for (const [NodePool, expected] of [
    ['all', 0],
    ['default', others.length + 2],
  ] as const) {
    await writes.write('move job', (tx) => tx.put('jobs', { ...cluster.job('web'), NodePool }));
    assert.equal(count(), expected);
  }
});
