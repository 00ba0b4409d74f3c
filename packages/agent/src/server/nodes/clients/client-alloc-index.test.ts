// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deleteAllocs, updateAllocsFromClient } from '#state';
import { mockAlloc, mockNode, TestState } from '#testing';
import { ClientAllocIndex } from './client-alloc-index.ts';

const node = mockNode({ ID: 'node-1' });
const alloc = mockAlloc({ ID: 'alloc-1', NodeID: node.ID });

function setUp(): { state: TestState; assigned: ClientAllocIndex; first: number } {
  const state = new TestState();
  state.write((tx) => tx.put('nodes', node));
  const assigned = new ClientAllocIndex({ store: state.store });
  return { state, assigned, first: assigned.indexOf(node.ID) };
}

function place(state: TestState): number {
  state.write((tx) => tx.put('allocs', { ...alloc, AllocModifyIndex: tx.index, ModifyIndex: tx.index }));
  return state.index;
}

test("a node's index advances on server changes, but not on client updates", () => {
  const { state, assigned, first } = setUp();
  assert.equal(first, state.index);
  const placedAt = place(state);
  assert.equal(assigned.indexOf(node.ID), placedAt);
  assert.equal(assigned.indexOf('node-2'), first, 'another node has nothing new');
  state.write((tx) =>
    updateAllocsFromClient(tx, { allocs: [{ ...alloc, ClientStatus: 'running' }], nowNs: 1 }),
  );
  assert.ok(state.index > placedAt);
  assert.equal(assigned.indexOf(node.ID), placedAt);
});

test('a deletion advances the index, even for a node that was never queried', () => {
  const { state, assigned } = setUp();
  state.write((tx) => tx.put('allocs', { ...alloc, NodeID: 'node-9', AllocModifyIndex: tx.index }));
  state.write((tx) => deleteAllocs(tx, [alloc.ID]));
  assert.equal(assigned.indexOf('node-9'), state.index);
});

test("a node's allocation list reflects server changes", () => {
  const { state, assigned } = setUp();
  const listed = (): unknown => Object.fromEntries(assigned.listOf(node.ID));
  const placedAt = place(state);
  assert.deepEqual(listed(), { [alloc.ID]: placedAt });
  state.write((tx) =>
    updateAllocsFromClient(tx, { allocs: [{ ...alloc, ClientStatus: 'running' }], nowNs: 1 }),
  );
  assert.deepEqual(listed(), { [alloc.ID]: placedAt });
  const changedAt = place(state);
  assert.deepEqual(listed(), { [alloc.ID]: changedAt });
  state.write((tx) => tx.put('allocs', { ...alloc, ID: 'alloc-2', AllocModifyIndex: 7 }));
  state.write((tx) => deleteAllocs(tx, [alloc.ID]));
  assert.deepEqual(listed(), { 'alloc-2': 7 });
});

test('a newly created index finds allocations that were placed earlier', () => {
  const { state } = setUp();
  place(state);
  const late = new ClientAllocIndex({ store: state.store });
  assert.equal(late.indexOf(node.ID), state.index);
});

test("a blocking query wakes on a server change, but not on the client's own update", async () => {
  const { state, assigned } = setUp();
  place(state);
  let runs = 0;
  const waiting = state.store.blockingQuery({
    minIndex: assigned.indexOf(node.ID),
    maxWaitMs: 60_000,
    run: (_, watch) => {
      runs += 1;
      watch.assigned(node.ID);
      return { index: assigned.indexOf(node.ID), value: null };
    },
  });
  state.write((tx) =>
    updateAllocsFromClient(tx, { allocs: [{ ...alloc, ClientStatus: 'running' }], nowNs: 1 }),
  );
  await Promise.resolve();
  assert.equal(runs, 1);
  state.write((tx) => deleteAllocs(tx, [alloc.ID]));
  assert.equal((await waiting).index, state.index);
});
