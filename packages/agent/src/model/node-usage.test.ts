// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockAlloc } from '#testing';
import { addNodeUsage, noNodeUsage, usesOnlyQuantities, usesSameResources } from './node-usage.ts';

test('adding and then removing an allocation leaves no usage', () => {
  const alloc = mockAlloc();
  const use = addNodeUsage(noNodeUsage, alloc, 1);
  assert.deepEqual(use, { cpuShares: 500, memoryMb: 256, diskMb: 150, allocs: 1 });
  assert.deepEqual(addNodeUsage(use, alloc, -1), noNodeUsage);
});

test('a client-terminal allocation uses no resources, but one that is still stopping does', () => {
  assert.equal(addNodeUsage(noNodeUsage, mockAlloc({ ClientStatus: 'complete' }), 1), noNodeUsage);
  assert.equal(addNodeUsage(noNodeUsage, mockAlloc({ DesiredStatus: 'stop' }), 1).cpuShares, 500);
});

test("an allocation's usage is unchanged while its node, resources and terminal status stay the same", () => {
  const alloc = mockAlloc();
  assert.ok(usesSameResources(alloc, { ...alloc, ClientStatus: 'running' }));
  assert.ok(!usesSameResources(alloc, { ...alloc, ClientStatus: 'failed' }));
  assert.ok(!usesSameResources(alloc, { ...alloc, NodeID: 'other' }));
  assert.ok(!usesSameResources(alloc, { ...alloc, AllocatedResources: null }));
});

test('ports, cores and devices are not treated as plain quantities', () => {
  const plain = mockAlloc();
  const { AllocatedResources: resources } = plain;
  assert.ok(resources);
  const shared = { ...resources.Shared, Ports: null, Networks: null };
  const web = resources.Tasks?.['web'];
  assert.ok(web);
  const task = { ...web, Networks: null, Devices: null, Cpu: { CpuShares: 1, ReservedCores: null } };
  const amounts = { ...resources, Shared: shared, Tasks: { web: task } };
  assert.ok(usesOnlyQuantities({ AllocatedResources: null }));
  assert.ok(usesOnlyQuantities({ AllocatedResources: amounts }));
  const port = { Label: 'http', Value: 80, To: 0, HostIP: '', IgnoreCollision: false };
  assert.ok(
    !usesOnlyQuantities({ AllocatedResources: { ...amounts, Shared: { ...shared, Ports: [port] } } }),
  );
  const pinned = { ...task, Cpu: { CpuShares: 1, ReservedCores: [1] } };
  assert.ok(!usesOnlyQuantities({ AllocatedResources: { ...amounts, Tasks: { web: pinned } } }));
});
