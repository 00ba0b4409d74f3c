// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Alloc_List, Eval_List, Job_List, Job_Statuses, Node_List, type ReplyOf } from '@serai/api';
import { mockJob, mockTaskGroup, TestCluster } from '#testing';

test('lists are sorted as requested and paginated, and include the total row count', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(3);
  const group = (Count: number) => mockTaskGroup({ Count });
  for (const [ID, Priority, Count] of [
    ['b', 50, 1],
    ['A', 70, 2],
    ['c', 50, 0],
    ['d', 50, 200],
  ] as const)
    await cluster.run(mockJob({ ID, Priority, TaskGroups: [group(Count)] }));
  const statuses = (Sort: string, more = {}): Promise<ReplyOf<typeof Job_Statuses>> =>
    cluster.call(Job_Statuses, { Namespace: '*', Sort, ...more });
  const ids = ({ Jobs }: { readonly Jobs: readonly { readonly ID: string }[] | null }): string[] =>
    (Jobs ?? []).map(({ ID }) => ID);
  assert.deepEqual(ids(await statuses('name')), ['A', 'b', 'c', 'd']);
  assert.deepEqual(ids(await cluster.call(Job_List, { Sort: 'priority', Reverse: true })), [
    'A',
    'd',
    'c',
    'b',
  ]);
  const first = await statuses('priority', { PerPage: 2 });
  const second = await statuses('priority', { PerPage: 2, NextToken: first.NextToken });
  assert.deepEqual(
    [ids(first), ids(second)],
    [
      ['b', 'c'],
      ['d', 'A'],
    ],
  );
  assert.deepEqual([first.Total, second.NextToken], [4, '']);
  await assert.rejects(statuses('age'), { status: 400, message: /can't sort by "age": name, namespace/ });
  const nodes = await cluster.call(Node_List, {
    Sort: 'memory',
    Reverse: true,
    Fields: { Resources: false, OS: false, Allocated: true },
  });
  const used = nodes.Nodes?.map(({ Allocated }) => Allocated?.MemoryMB ?? 0) ?? [];
  assert.ok((used[0] ?? 0) > 0);
  assert.deepEqual(
    used,
    used.toSorted((a, b) => b - a),
  );
  const allocs = await cluster.call(Alloc_List, { Sort: 'node', PerPage: 1 });
  assert.equal(allocs.Allocations?.length, 1);
  assert.equal((await cluster.call(Eval_List, { Sort: 'job', Reverse: true })).Evaluations?.[0]?.JobID, 'd');
});
