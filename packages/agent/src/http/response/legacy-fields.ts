// SPDX-License-Identifier: MPL-2.0
// Adds legacy allocation fields that tools read but that the state stores differently or not at all.

import {
  type AllocatedResources,
  type Allocation,
  AllocNetworkStatus,
  make,
  Resources,
  zero,
} from '@serai/api';

/** Allocations from the state are immutable, so each is converted once and keeps its identity across responses. */
const completed = new WeakMap<Allocation, Allocation>();

/**
 * Returns an allocation with the legacy fields Resources, SharedResources and TaskResources. It also adds a network
 * status once the client has reported, since Nomad's clients always send one.
 */
export function withLegacyFields(alloc: Allocation): Allocation {
  const { AllocatedResources: allocated } = alloc;
  if (!allocated || alloc.TaskResources) return alloc;
  const known = completed.get(alloc);
  if (known) return known;
  const NetworkStatus = alloc.NetworkStatus ?? (alloc.TaskStates ? zero(AllocNetworkStatus) : null);
  const made: Allocation = { ...alloc, ...olderResources(allocated), NetworkStatus };
  completed.set(alloc, made);
  return made;
}

const completedLists = new WeakMap<readonly Allocation[], readonly Allocation[]>();

/**
 * Adds the legacy API fields Resources, SharedResources and TaskResources to each allocation in a list. The result is
 * cached, so the same list gives the same object.
 */
export function allWithLegacyFields(allocs: readonly Allocation[]): readonly Allocation[] {
  const known = completedLists.get(allocs);
  if (known) return known;
  const made = allocs.map(withLegacyFields);
  completedLists.set(allocs, made);
  return made;
}

function olderResources(
  allocated: AllocatedResources,
): Pick<Allocation, 'Resources' | 'SharedResources' | 'TaskResources'> {
  const tasks = Object.entries(allocated.Tasks ?? {}).map(([name, task]): [string, Resources] => [
    name,
    make(Resources, {
      CPU: task.Cpu.CpuShares,
      Cores: task.Cpu.ReservedCores?.length ?? 0,
      MemoryMB: task.Memory.MemoryMB,
      MemoryMaxMB: task.Memory.MemoryMaxMB,
      Networks: task.Networks,
    }),
  ]);
  const { DiskMB, Networks } = allocated.Shared;
  const total = (of: (resources: Resources) => number): number =>
    tasks.reduce((sum, [, resources]) => sum + of(resources), 0);
  return {
    TaskResources: Object.fromEntries(tasks),
    SharedResources: make(Resources, { DiskMB, Networks }),
    Resources: make(Resources, {
      CPU: total(({ CPU }) => CPU),
      Cores: total(({ Cores }) => Cores),
      MemoryMB: total(({ MemoryMB }) => MemoryMB),
      MemoryMaxMB: total(({ MemoryMaxMB, MemoryMB }) => MemoryMaxMB || MemoryMB),
      DiskMB,
      Networks,
    }),
  };
}
