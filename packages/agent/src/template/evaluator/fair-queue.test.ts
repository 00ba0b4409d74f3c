// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FairQueue } from './fair-queue.ts';

function queueOf(...names: readonly string[]) {
  const queue = new FairQueue<{ namespace: string; job: string }>();
  const items = names.map((name) => ({ namespace: name.charAt(0), job: name }));
  for (const item of items) queue.add(item);
  return { queue, items };
}

test('namespaces take turns, and so do the jobs of a namespace', () => {
  const { queue } = queueOf('a1', 'a1', 'a1', 'a2', 'b1', 'b1');
  const order: string[] = [];
  for (let item = queue.take(); item; item = queue.take()) {
    order.push(item.job);
    queue.finish(item);
  }
  assert.deepEqual(order, ['a1', 'b1', 'a2', 'b1', 'a1', 'a1']);
});

test('a namespace runs one item at a time, and a removed item never runs', () => {
  const { queue, items } = queueOf('a1', 'a2', 'b1', 'c1');
  for (const item of items.slice(3)) queue.remove(item);
  assert.deepEqual([queue.take()?.job, queue.take()?.job, queue.take()], ['a1', 'b1', undefined]);
  assert.equal(queue.running, 2);
});
