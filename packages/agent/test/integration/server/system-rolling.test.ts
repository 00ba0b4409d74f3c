// SPDX-License-Identifier: MPL-2.0
// Tests system job updates: a limited number of nodes at a time, and the next batch after the stagger.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Job } from '@serai/api';
import { mockSystemJob, mockTask, mockTaskGroup, mockUpdate, TestCluster } from '#testing';

const second = 1_000;
const ns = 1e6;

function agent(version: string): Job {
  return mockSystemJob({
    ID: 'agent',
    Update: mockUpdate({ MaxParallel: 2, Stagger: 30 * second * ns }),
    TaskGroups: [
      {
        ...mockTaskGroup({ Count: 1, Update: null, Tasks: [mockTask({ Env: { VERSION: version } })] }),
        ReschedulePolicy: null,
        Migrate: null,
      },
    ],
  });
}

/** Returns the number of running allocations for version 0, 1, … */
function versions(cluster: TestCluster): number[] {
  const counts: number[] = [];
  for (const alloc of cluster.live('agent')) {
    const version = alloc.Job?.Version ?? 0;
    counts[version] = (counts[version] ?? 0) + 1;
  }
  return Array.from(counts, (count) => count ?? 0);
}

test('a system job updates two nodes at a time, even while nodes join and leave', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(6);
  await cluster.run(agent('a'));
  await cluster.run(agent('b'));
  assert.deepEqual(versions(cluster), [4, 2]);
  await cluster.advance(10 * second, second);
  await cluster.addNodes(2);
  await cluster.settle();
  assert.deepEqual(versions(cluster), [4, 4], 'new nodes run the new version, nothing else changes');
  await cluster.evaluate('agent');
  assert.deepEqual(versions(cluster), [4, 4]);
  await cluster.advance(22 * second, second);
  assert.deepEqual(versions(cluster), [2, 6]);
  await cluster.advance(20 * second, second);
  assert.deepEqual(versions(cluster), [2, 6]);
  await cluster.advance(12 * second, second);
  assert.deepEqual(versions(cluster), [0, 8]);
  const { index } = cluster.state;
  await cluster.advance(120 * second, 10 * second);
  assert.equal(cluster.state.index, index, 'then nothing more happens');
});

test('a newer version starts rolling out immediately, with its own stagger', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(6);
  await cluster.run(agent('a'));
  await cluster.run(agent('b'));
  await cluster.advance(10 * second, second);
  await cluster.run(agent('c'));
  // Which allocations are updated is not guaranteed.
  assert.equal(versions(cluster)[2], 2, 'as many as may go at once');
  await cluster.advance(25 * second, second);
  assert.equal(versions(cluster)[2], 2, 'the step that the version before had planned is none of this one');
  await cluster.advance(70 * second, second);
  assert.deepEqual(versions(cluster), [0, 0, 6]);
});

test('a new leader continues the update', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(4);
  await cluster.run(agent('a'));
  await cluster.run(agent('b'));
  await cluster.restart();
  await cluster.advance(35 * second, second);
  assert.deepEqual(versions(cluster), [0, 4]);
});
