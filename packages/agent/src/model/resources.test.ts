// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AllocatedResources, make, Node, NodeReservedResources, NodeResources } from '@serai/api';
import fc from 'fast-check';
import {
  addResources,
  allocatedResourcesTotal,
  allocResourcesTotal,
  maxResources,
  nodeAvailableResources,
  noResources,
} from './resources.ts';

type Lifecycle = 'main' | 'prestart' | 'sidecar' | 'poststart' | 'poststop';

function allocated(
  tasks: Record<string, { cpu: number; memory: number; max?: number; cores?: number[]; as?: Lifecycle }>,
  disk = 10,
): AllocatedResources {
  const lifecycles: AllocatedResources['TaskLifecycles'] = Object.fromEntries(
    Object.entries(tasks).map(([name, { as = 'main' }]) => [
      name,
      as === 'main' ? null : { Hook: as === 'sidecar' ? 'prestart' : as, Sidecar: as === 'sidecar' },
    ]),
  );
  return {
    Tasks: Object.fromEntries(
      Object.entries(tasks).map(([name, task]) => [
        name,
        {
          Cpu: { CpuShares: task.cpu, ReservedCores: task.cores ?? null },
          Memory: { MemoryMB: task.memory, MemoryMaxMB: task.max ?? 0 },
          Networks: null,
          Devices: null,
        },
      ]),
    ),
    TaskLifecycles: lifecycles,
    Shared: { Networks: null, DiskMB: disk, Ports: null },
  };
}

test('the total for one task is its own resources plus the shared disk', () => {
  assert.deepEqual(allocatedResourcesTotal(allocated({ a: { cpu: 5, memory: 7, max: 9, cores: [3] } })), {
    cpuShares: 5,
    cores: [3],
    memoryMb: 7,
    memoryMaxMb: 9,
    diskMb: 10,
  });
});

test('main tasks are summed, prestart and poststop tasks count in their own phase, and sidecars always count', () => {
  const total = allocatedResourcesTotal(
    allocated({
      main: { cpu: 100, memory: 10 },
      more: { cpu: 100, memory: 10, as: 'poststart' },
      before: { cpu: 150, memory: 50, as: 'prestart' },
      after: { cpu: 50, memory: 20, as: 'poststop' },
      proxy: { cpu: 20, memory: 5, as: 'sidecar' },
    }),
  );
  assert.deepEqual([total.cpuShares, total.memoryMb], [220, 55]);
});

test('an allocation without resources uses nothing', () => {
  assert.deepEqual(allocResourcesTotal({ AllocatedResources: null }), noResources);
});

test('cores are treated as a set', () => {
  const total = allocatedResourcesTotal(
    allocated({ a: { cpu: 0, memory: 1, cores: [1, 2] }, b: { cpu: 0, memory: 1, cores: [2, 3] } }),
  );
  assert.deepEqual(total.cores, [1, 2, 3]);
});

test("a node's capacity is its total minus reserved resources, and is never negative", () => {
  const node = make(Node, {
    NodeResources: make(NodeResources, {
      Cpu: { CpuShares: 1000, TotalCpuCores: 4, ReservableCpuCores: [0, 1, 2, 3] },
      Memory: { MemoryMB: 512 },
      Disk: { DiskMB: 100 },
    }),
    ReservedResources: make(NodeReservedResources, {
      Cpu: { CpuShares: 100, ReservedCpuCores: [0] },
      Memory: { MemoryMB: 600 },
      Disk: { DiskMB: 1 },
    }),
  });
  assert.deepEqual(nodeAvailableResources(node), {
    cpuShares: 900,
    cores: [1, 2, 3],
    memoryMb: 0,
    memoryMaxMb: 0,
    diskMb: 99,
  });
  assert.deepEqual(nodeAvailableResources(make(Node, {})), noResources);
});

const amounts = fc.record(
  {
    cpuShares: fc.nat(1000),
    cores: fc.uniqueArray(fc.nat(20), { maxLength: 5 }).map((cores) => cores.sort((a, b) => a - b)),
    memoryMb: fc.nat(1000),
    memoryMaxMb: fc.nat(1000),
    diskMb: fc.nat(1000),
  },
  { noNullPrototype: true },
);

test('the maximum of two resource sets never exceeds their sum, and both operations are commutative', () => {
  fc.assert(
    fc.property(amounts, amounts, (a, b) => {
      const sum = addResources(a, b);
      const max = maxResources(a, b);
      for (const key of ['cpuShares', 'memoryMb', 'diskMb'] as const) assert.ok(max[key] <= sum[key], key);
      assert.ok(max.cores.every((core) => sum.cores.includes(core)));
      assert.deepEqual(addResources(a, b), addResources(b, a));
      assert.deepEqual(maxResources(a, b), maxResources(b, a));
      assert.deepEqual(addResources(a, noResources), a);
    }),
  );
});
