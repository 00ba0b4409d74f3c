// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Allocation } from '@serai/api';
import { mockAlloc, mockJob } from '#testing';
import { AllocNames } from './alloc-names.ts';
import { stopExcess } from './stops.ts';

const job = mockJob({ ID: 'web' });
const alloc = (index: number, fields: Partial<Allocation> = {}): Allocation =>
  mockAlloc({ Job: job, index, ...fields });

function stopped(
  count: number,
  sets: { untainted: Allocation[]; migrate?: Allocation[]; canaries?: Allocation[] },
): string[] {
  const { untainted, migrate = [], canaries = [] } = sets;
  const options = { jobId: 'web', group: 'web', count };
  const names = new AllocNames(options, [...untainted, ...migrate]);
  return stopExcess({ ...options, untainted, migrate, canaries, names }).map((item) => item.ID);
}

test('nothing is stopped while the count is not exceeded', () => {
  assert.deepEqual(stopped(3, { untainted: [alloc(0), alloc(1)] }), []);
  assert.deepEqual(stopped(3, { untainted: [alloc(0), alloc(1)], migrate: [alloc(2)] }), []);
});

test('allocations with the highest indexes are stopped', () => {
  const all = [alloc(0), alloc(1), alloc(2)];
  assert.deepEqual(stopped(1, { untainted: all }), [all[1]?.ID, all[2]?.ID]);
});

test('migrating allocations are stopped first', () => {
  const stay = alloc(2);
  const move = alloc(0);
  assert.deepEqual(stopped(1, { untainted: [stay], migrate: [move] }), [move.ID]);
});

test('a failed allocation is stopped if a migrating one has its name', () => {
  const failed = alloc(0, { ID: 'failed', ClientStatus: 'failed' });
  assert.deepEqual(stopped(3, { untainted: [failed, alloc(1)], migrate: [alloc(0)] }), ['failed']);
});

test('a migrating allocation is stopped if a running one has its name, also below the count', () => {
  assert.deepEqual(stopped(3, { untainted: [alloc(0)], migrate: [alloc(0, { ID: 'moving' })] }), ['moving']);
});

test('a promoted canary replaces the allocation with the same name', () => {
  const old = alloc(0);
  const canary = alloc(0);
  const other = alloc(5);
  assert.deepEqual(stopped(2, { untainted: [old, canary, other], canaries: [canary] }), [old.ID]);
});

test('surplus allocations are stopped even if all have the same name', () => {
  const all = [alloc(0), alloc(0), alloc(0)];
  assert.equal(stopped(1, { untainted: all }).length, 2);
});

test('permanently failed allocations are stopped before running ones', () => {
  const ended = alloc(0, { ClientStatus: 'failed' });
  const running = [alloc(1), alloc(2)];
  assert.deepEqual(stopped(3, { untainted: [ended, ...running] }), [], 'it counts while there is room');
  assert.deepEqual(stopped(2, { untainted: [ended, ...running] }), [ended.ID]);
  assert.deepEqual(stopped(1, { untainted: [ended, ...running] }), [ended.ID, running[1]?.ID]);
});

test('a complete allocation is not stopped, but counts toward the total', () => {
  const ended = alloc(3, { ClientStatus: 'complete' });
  const running = alloc(0);
  assert.deepEqual(stopped(1, { untainted: [ended, running] }), [running.ID]);
});

test('an allocation with the name of a promoted canary is stopped even if the count is not exceeded', () => {
  const old = alloc(0);
  const canary = alloc(0);
  assert.deepEqual(stopped(5, { untainted: [old, canary], canaries: [canary] }), [old.ID]);
});

test('a failed or migrating allocation with the name of a promoted canary is stopped instead of replaced', () => {
  const failed = alloc(0, { ClientStatus: 'failed' });
  const moving = alloc(1);
  const moves = alloc(2);
  const canaries = [alloc(0), alloc(1)];
  assert.deepEqual(stopped(3, { untainted: [failed, ...canaries], migrate: [moving, moves], canaries }), [
    failed.ID,
    moving.ID,
  ]);
});

test('duplicate names are stopped before the highest index, keeping the running or else the oldest allocation', () => {
  const first = alloc(0, { CreateIndex: 1 });
  const second = alloc(0, { CreateIndex: 2, ClientStatus: 'running' });
  assert.deepEqual(stopped(2, { untainted: [first, second, alloc(7)] }), [first.ID]);
  const third = alloc(0, { CreateIndex: 3, ClientStatus: 'running' });
  assert.deepEqual(stopped(2, { untainted: [second, third, alloc(7)] }), [third.ID]);
});

test('of two migrating allocations with one name, the one that runs is moved', () => {
  const waiting = alloc(0, { ClientStatus: 'pending' });
  const serving = alloc(0, { ClientStatus: 'running' });
  assert.deepEqual(stopped(2, { untainted: [], migrate: [waiting, serving] }), [waiting.ID]);
});

test('a count of zero stops all allocations', () => {
  assert.equal(stopped(0, { untainted: [alloc(0), alloc(1)], migrate: [alloc(2)] }).length, 3);
});
