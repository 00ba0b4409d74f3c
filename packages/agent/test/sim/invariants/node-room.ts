// SPDX-License-Identifier: MPL-2.0
// Checks that a node's allocations fit on it. Usage is computed independently of the scheduler's arithmetic.

import type { Allocation, Node } from '@serai/api';
import type { StateReader } from '#state';

interface Amounts {
  cpu: number;
  memory: number;
  disk: number;
}

export function freeOf(node: Node, allocs: readonly Allocation[]): Amounts {
  const all = node.NodeResources;
  const kept = node.ReservedResources;
  const free = {
    cpu: (all?.Cpu.CpuShares ?? 0) - (kept?.Cpu.CpuShares ?? 0),
    memory: (all?.Memory.MemoryMB ?? 0) - (kept?.Memory.MemoryMB ?? 0),
    disk: (all?.Disk.DiskMB ?? 0) - (kept?.Disk.DiskMB ?? 0),
  };
  for (const alloc of allocs) {
    if (!takesRoom(alloc)) continue;
    for (const task of Object.values(alloc.AllocatedResources?.Tasks ?? {})) {
      free.cpu -= task.Cpu.CpuShares;
      free.memory -= task.Memory.MemoryMB;
    }
    free.disk -= alloc.AllocatedResources?.Shared.DiskMB ?? 0;
  }
  return free;
}

export function hasEnded(alloc: Pick<Allocation, 'ClientStatus'>): boolean {
  return ['complete', 'failed', 'lost'].includes(alloc.ClientStatus);
}

/**
 * Returns whether an allocation uses capacity. One that was told to stop doesn't, because a plan may stop it and place
 * its replacement at once.
 */
function takesRoom(alloc: Allocation): boolean {
  return alloc.DesiredStatus === 'run' && !hasEnded(alloc);
}

/** Describes how a node is overcommitted, or returns undefined if it is not. */
export function overload(state: StateReader, nodeId: string): string | undefined {
  const node = state.node(nodeId);
  if (!node) return undefined;
  const allocs = state.allocsByNode(nodeId).filter(takesRoom);
  const free = freeOf(node, allocs);
  for (const [what, left] of Object.entries(free)) if (left < 0) return `${what} ${left}`;
  const ports = new Set<number>();
  for (const alloc of allocs) {
    for (const { Value: port } of alloc.AllocatedResources?.Shared.Ports ?? []) {
      if (ports.has(port)) return `port ${port} twice`;
      ports.add(port);
    }
    for (const task of Object.values(alloc.AllocatedResources?.Tasks ?? {})) {
      if (task.Memory.MemoryMaxMB > 0 && task.Memory.MemoryMaxMB < task.Memory.MemoryMB) {
        return `memory_max ${task.Memory.MemoryMaxMB} below memory ${task.Memory.MemoryMB}`;
      }
    }
  }
  return undefined;
}
