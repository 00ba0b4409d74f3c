// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockAlloc } from '#testing';
import { allWithLegacyFields, withLegacyFields } from './legacy-fields.ts';

test('an allocation reports its resources in the legacy fields that older tools read', () => {
  const alloc = mockAlloc();
  const shown = withLegacyFields(alloc);
  const tasks = Object.entries(alloc.AllocatedResources?.Tasks ?? {});
  assert.ok(tasks.length > 0);
  for (const [name, task] of tasks) {
    const resources = shown.TaskResources?.[name];
    assert.deepEqual([resources?.CPU, resources?.MemoryMB], [task.Cpu.CpuShares, task.Memory.MemoryMB]);
  }
  const cpu = tasks.reduce((sum, [, task]) => sum + task.Cpu.CpuShares, 0);
  assert.equal(shown.Resources?.CPU, cpu);
  assert.equal(shown.Resources?.DiskMB, alloc.AllocatedResources?.Shared.DiskMB);
  assert.equal(shown.SharedResources?.DiskMB, alloc.AllocatedResources?.Shared.DiskMB);
  assert.equal(alloc.TaskResources, null, 'what is stored stays as it is');
});

test('the same allocation produces the same response, and one without resources is unchanged', () => {
  const alloc = mockAlloc();
  assert.equal(withLegacyFields(alloc), withLegacyFields(alloc));
  const list = [alloc, mockAlloc()];
  assert.equal(allWithLegacyFields(list), allWithLegacyFields(list));
  assert.equal(allWithLegacyFields(list)[0], withLegacyFields(alloc));
  const none = { ...alloc, AllocatedResources: null };
  assert.equal(withLegacyFields(none), none);
});
