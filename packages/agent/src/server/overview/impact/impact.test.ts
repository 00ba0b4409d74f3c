// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Impact, make, Overview_Impact, Overview_NodeMap, Resources } from '@serai/api';
import { must } from '#base';
import { mockJob, mockTask, mockTaskGroup, TestCluster } from '#testing';

const job = (ID: string, MemoryMB: number, Count: number) =>
  mockJob({
    ID,
    TaskGroups: [
      mockTaskGroup({
        Count,
        Networks: null,
        Tasks: [mockTask({ Resources: make(Resources, { CPU: 100, MemoryMB }) })],
      }),
    ],
  });

test('a drain preview shows where allocations would move, and which ones cannot be placed', async (t) => {
  const cluster = await TestCluster.start(t);
  const [full] = await cluster.addNodes(1);
  await cluster.run(job('big', 3_000, 2));
  await cluster.run(job('small', 100, 2));
  const [other] = await cluster.addNodes(1);
  const impact = async (
    args: Partial<Parameters<typeof cluster.call<typeof Overview_Impact>>[1]>,
  ): Promise<Impact> => must((await cluster.call(Overview_Impact, args)).Impact, 'impact');
  // Fills most of the other node, so that one of the large allocations no longer fits.
  await cluster.run(job('filler', 4_000, 1));
  const drained = await impact({ Action: 'drain', NodeID: full?.id ?? '' });
  const fates = (drained.Allocations ?? []).map(({ JobID, Fate, To }) => `${JobID} ${Fate} ${To}`).sort();
  const name = other?.node.Name ?? '';
  assert.deepEqual(fates, [`big moves ${name}`, 'big waits ', `small moves ${name}`, `small moves ${name}`]);
  assert.match(
    drained.Allocations?.find(({ Fate }) => Fate === 'waits')?.Why ?? '',
    /^needs 2\.9 GiB memory/,
  );
  const stopped = await impact({ Action: 'stop', JobID: 'small' });
  assert.deepEqual(new Set((stopped.Allocations ?? []).map(({ Fate }) => Fate)), new Set(['ends']));
  const restarted = await impact({ Action: 'restart', JobID: 'small' });
  assert.equal(restarted.Allocations?.[0]?.Fate, 'restarts');
  await assert.rejects(impact({ Action: 'drain', JobID: 'small' }), { status: 400 });
  await assert.rejects(impact({ Action: 'burn', JobID: 'small' }), { status: 400 });
  assert.equal(cluster.live('big').length, 2, 'nothing was changed');
});

test('the node map returns all nodes in columns, and later only the changed ones', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(2);
  const map = async (Since: number) => await cluster.call(Overview_NodeMap, { Since });
  const all = await map(0);
  assert.deepEqual([all.Map?.All, all.Map?.ID?.length, all.Map?.Memory], [true, 2, [0, 0]]);
  await cluster.run(job('web', 4_096, 1));
  const changed = await map(all.Index);
  assert.deepEqual([changed.Map?.All, changed.Map?.Memory, changed.Map?.Allocations], [false, [500], [1]]);
  assert.deepEqual((await map(changed.Index)).Map?.ID, []);
});
