// SPDX-License-Identifier: MPL-2.0
// Converts a task's allocated resources to cgroup limits. Pure.

import type { AllocatedTaskResources } from '@serai/api';
import { noMemoryLimit } from '#model';
import type { ContainerLimits } from './oci-config.ts';

const megabyte = 1024 * 1024;
/** The kernel's minimum for CPU shares. */
const minShares = 2;
/** Maximum number of CPU shares that the kernel accepts. Higher values are clamped. */
const maxShares = 262_144;

/** Converts a task's allocated CPU and memory to cgroup limits. */
export function containerLimitsOf(
  resources: AllocatedTaskResources,
  { processes, noSwap }: Pick<ContainerLimits, 'processes' | 'noSwap'>,
): ContainerLimits {
  const { Cpu: cpu, Memory: memory } = resources;
  const megabytes = memory?.MemoryMB ?? 0;
  const mostMegabytes =
    memory?.MemoryMaxMB === noMemoryLimit ? 0 : Math.max(megabytes, memory?.MemoryMaxMB ?? 0);
  const shares = cpu?.CpuShares ?? 0;
  return {
    // As in Nomad, one MHz is one share.
    cpuShares: shares > 0 ? Math.min(maxShares, Math.max(minShares, shares)) : 0,
    cores: cpu?.ReservedCores ?? [],
    memoryBytes: mostMegabytes * megabyte,
    memoryReservationBytes: mostMegabytes !== megabytes ? megabytes * megabyte : 0,
    processes,
    noSwap,
  };
}
