// SPDX-License-Identifier: MPL-2.0
// Running totals of the resources that a node's allocations use, so that a fit check need not iterate over them.

import type { Allocation } from '@serai/api';
import { isClientTerminal } from './alloc.ts';
import { allocResourcesTotal } from './resources.ts';

/** The total resources used on a node: CPU in MHz, memory and disk in MiB, and the number of allocations. */
export interface NodeUsage {
  readonly cpuShares: number;
  readonly memoryMb: number;
  readonly diskMb: number;
  /** Allocations that are not client-terminal. */
  readonly allocs: number;
}

/** The fields of an allocation that determine which resources it holds on which node. */
export type AllocUsage = Pick<Allocation, 'ID' | 'NodeID' | 'ClientStatus' | 'AllocatedResources'>;

/** The usage of a node without allocations. */
export const noNodeUsage: NodeUsage = { cpuShares: 0, memoryMb: 0, diskMb: 0, allocs: 0 };

/**
 * Returns a node's usage with an allocation added (sign 1) or removed (sign -1). A client-terminal allocation uses
 * nothing.
 */
export function addNodeUsage(use: NodeUsage, alloc: AllocUsage, sign: 1 | -1): NodeUsage {
  if (isClientTerminal(alloc)) return use;
  const total = allocResourcesTotal(alloc);
  return {
    cpuShares: use.cpuShares + sign * total.cpuShares,
    memoryMb: use.memoryMb + sign * total.memoryMb,
    diskMb: use.diskMb + sign * total.diskMb,
    allocs: use.allocs + sign,
  };
}

/** Whether two versions of an allocation use the same resources on the same node. */
export function usesSameResources(a: AllocUsage, b: AllocUsage): boolean {
  return (
    a.NodeID === b.NodeID &&
    a.AllocatedResources === b.AllocatedResources &&
    isClientTerminal(a) === isClientTerminal(b)
  );
}

/**
 * Whether an allocation uses only CPU, memory and disk amounts, and holds no network, port, reserved core or device
 * that could conflict with another allocation's.
 */
export function usesOnlyQuantities(alloc: Pick<Allocation, 'AllocatedResources'>): boolean {
  const resources = alloc.AllocatedResources;
  if (!resources) return true;
  const { Ports, Networks } = resources.Shared;
  if ((Ports?.length ?? 0) > 0 || (Networks?.length ?? 0) > 0) return false;
  for (const name in resources.Tasks) {
    const task = resources.Tasks[name];
    if (!task) continue;
    const things =
      (task.Networks?.length ?? 0) + (task.Devices?.length ?? 0) + (task.Cpu.ReservedCores?.length ?? 0);
    if (things > 0) return false;
  }
  return true;
}
