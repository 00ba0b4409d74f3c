// SPDX-License-Identifier: MPL-2.0
// The resources that an allocation uses and that a node offers, in one comparable form. Ports and devices are not
// quantities and are counted elsewhere.

import type { AllocatedResources, AllocatedTaskResources, Allocation, Node, Task } from '@serai/api';

/**
 * The resources of an allocation or node in a form that can be added and compared: CPU in MHz, memory and disk in MiB,
 * and cores by ID.
 */
export interface ComparableResources {
  readonly cpuShares: number;
  readonly cores: readonly number[];
  readonly memoryMb: number;
  /** memory with oversubscription: at least `memoryMb` */
  readonly memoryMaxMb: number;
  readonly diskMb: number;
}

/** Zero CPU, memory and disk, as the starting value of a sum. */
export const noResources: ComparableResources = {
  cpuShares: 0,
  cores: [],
  memoryMb: 0,
  memoryMaxMb: 0,
  diskMb: 0,
};

/** Returns the sum of two sets of CPU, memory and disk resources, with the union of their reserved cores. */
export function addResources(a: ComparableResources, b: ComparableResources): ComparableResources {
  return {
    cpuShares: a.cpuShares + b.cpuShares,
    cores: unionOfCores(a.cores, b.cores),
    memoryMb: a.memoryMb + b.memoryMb,
    memoryMaxMb: a.memoryMaxMb + b.memoryMaxMb,
    diskMb: a.diskMb + b.diskMb,
  };
}

/**
 * Returns the larger CPU, memory and disk of two sets of resources, which is what two tasks need if they never run at
 * the same time.
 */
export function maxResources(a: ComparableResources, b: ComparableResources): ComparableResources {
  return {
    cpuShares: Math.max(a.cpuShares, b.cpuShares),
    cores: unionOfCores(a.cores, b.cores),
    memoryMb: Math.max(a.memoryMb, b.memoryMb),
    memoryMaxMb: Math.max(a.memoryMaxMb, b.memoryMaxMb),
    diskMb: Math.max(a.diskMb, b.diskMb),
  };
}

function unionOfCores(a: readonly number[], b: readonly number[]): readonly number[] {
  if (a.length === 0) return b;
  if (b.length === 0) return a;
  return [...new Set([...a, ...b])].sort((x, y) => x - y);
}

/** When a task runs. Poststart tasks run beside the main tasks; a poststop sidecar is refused by validation. */
type Phase = 'sidecar' | 'prestart' | 'main' | 'poststop';

/**
 * Returns the phase of an allocation (`prestart`, `sidecar`, `main` or `poststop`) in which a task with this
 * `lifecycle` block uses its resources.
 */
export function lifecyclePhase(lifecycle: Task['Lifecycle'] | undefined): Phase {
  if (!lifecycle) return 'main';
  if (lifecycle.Hook === 'prestart') return lifecycle.Sidecar ? 'sidecar' : 'prestart';
  return lifecycle.Hook === 'poststop' ? 'poststop' : 'main';
}

/** The value of `memory_max` that removes a task's hard memory limit. */
export const noMemoryLimit = -1;
/** How the warning about an ignored `memory_max` begins. */
export const noOversubscriptionWarning = 'Memory oversubscription is not enabled';
/** What a task without a hard memory limit counts as, in MiB: more than any quota's `memory_max` allows. */
export const unlimitedMemoryMb = 2 ** 32;

function taskResources(task: AllocatedTaskResources): ComparableResources {
  return {
    cpuShares: task.Cpu.CpuShares,
    cores: task.Cpu.ReservedCores ?? [],
    memoryMb: task.Memory.MemoryMB,
    memoryMaxMb:
      task.Memory.MemoryMaxMB === noMemoryLimit
        ? unlimitedMemoryMb
        : Math.max(task.Memory.MemoryMaxMB, task.Memory.MemoryMB),
    diskMb: 0,
  };
}

/**
 * Returns an allocation's peak resource needs: the largest of its prestart, main and poststop phases, plus the prestart
 * sidecars that run through all of them, plus the shared disk.
 */
export function allocatedResourcesTotal(
  resources: AllocatedResources | null | undefined,
): ComparableResources {
  if (!resources) return noResources;
  const names = Object.keys(resources.Tasks ?? {});
  const [first] = names;
  const only = names.length === 1 && first !== undefined ? resources.Tasks?.[first] : undefined;
  if (only) return { ...taskResources(only), diskMb: resources.Shared.DiskMB };
  const phases = { sidecar: noResources, prestart: noResources, main: noResources, poststop: noResources };
  for (const [name, task] of Object.entries(resources.Tasks ?? {})) {
    const phase = lifecyclePhase(resources.TaskLifecycles?.[name]);
    phases[phase] = addResources(phases[phase], taskResources(task));
  }
  const peak = maxResources(maxResources(phases.prestart, phases.main), phases.poststop);
  return { ...addResources(peak, phases.sidecar), diskMb: resources.Shared.DiskMB };
}

/** Caches the last result, because consecutive allocations of a group share one resources object. */
let lastTotal: { readonly of: AllocatedResources | null; readonly total: ComparableResources } = {
  of: null,
  total: noResources,
};

/** Returns the resources that an allocation uses on its node, excluding ports and devices. */
export function allocResourcesTotal(alloc: Pick<Allocation, 'AllocatedResources'>): ComparableResources {
  const { AllocatedResources: of } = alloc;
  if (of !== lastTotal.of) lastTotal = { of, total: allocatedResourcesTotal(of) };
  return lastTotal.total;
}

/** Cached per immutable node row, because every plan needs it for each node that it places on. */
const available = new WeakMap<object, ComparableResources>();

/** Returns the resources that allocations may use on a node: its total minus what is reserved, at least zero. */
export function nodeAvailableResources(
  node: Pick<Node, 'NodeResources' | 'ReservedResources'>,
): ComparableResources {
  let known = available.get(node);
  if (!known) {
    known = availableOn(node);
    available.set(node, known);
  }
  return known;
}

function availableOn(node: Pick<Node, 'NodeResources' | 'ReservedResources'>): ComparableResources {
  const total = node.NodeResources;
  if (!total) return noResources;
  const reserved = node.ReservedResources;
  const reservedCores = new Set(reserved?.Cpu.ReservedCpuCores ?? []);
  const memoryMb = Math.max(0, total.Memory.MemoryMB - (reserved?.Memory.MemoryMB ?? 0));
  return {
    cpuShares: Math.max(0, total.Cpu.CpuShares - (reserved?.Cpu.CpuShares ?? 0)),
    cores: (total.Cpu.ReservableCpuCores ?? []).filter((core) => !reservedCores.has(core)),
    memoryMb,
    memoryMaxMb: memoryMb,
    diskMb: Math.max(0, total.Disk.DiskMB - (reserved?.Disk.DiskMB ?? 0)),
  };
}
