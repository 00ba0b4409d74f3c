// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocatedResources, AllocatedTaskResources, make, type Task } from '@serai/api';
import { mockAlloc, mockJob, mockTask, mockTaskGroup } from '#testing';
import { allocMemoryLimitMb } from './memory-limit.ts';

/** Returns the limit of an allocation whose tasks each reserve 128 MiB. */
function limitOf(...tasks: readonly (readonly [MemoryMaxMB: number, task?: Partial<Task>])[]): number {
  const Tasks = tasks.map(([, task], at) => mockTask({ Name: `t${at}`, Driver: 'docker', ...task }));
  const allocated = tasks.map(([MemoryMaxMB], at) => [
    `t${at}`,
    make(AllocatedTaskResources, { Memory: { MemoryMB: 128, MemoryMaxMB } }),
  ]);
  return allocMemoryLimitMb(
    mockAlloc({
      Job: mockJob({ TaskGroups: [mockTaskGroup({ Tasks })] }),
      AllocatedResources: make(AllocatedResources, { Tasks: Object.fromEntries(allocated) }),
    }),
  );
}

test('the memory limit is the one that the driver enforces', () => {
  assert.equal(limitOf([0]), 128);
  assert.equal(limitOf([200]), 200);
  assert.equal(limitOf([200, { Config: { memory_hard_limit: 300 } }]), 300);
  assert.equal(limitOf([-1]), 0);
  assert.equal(limitOf([200, { Driver: 'raw_exec' }]), 0);
});

test("an allocation's limit is the sum of its lasting tasks' limits, if all have one", () => {
  assert.equal(limitOf([200], [0]), 328);
  assert.equal(limitOf([200], [-1]), 0);
  assert.equal(limitOf([200], [-1, { Lifecycle: { Hook: 'prestart', Sidecar: false } }]), 200);
});
