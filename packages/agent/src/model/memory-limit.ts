// SPDX-License-Identifier: MPL-2.0
// The memory usage at which a task is killed, which may be above its reservation.

import type { Allocation, Task } from '@serai/api';
import { noMemoryLimit } from './resources.ts';

/** Returns the memory limit of one of an allocation's tasks in MiB, or 0 if it has none. */
export function taskMemoryLimitMb(
  { AllocatedResources }: Allocation,
  { Name, Driver, Config }: Task,
): number {
  const memory = AllocatedResources?.Tasks?.[Name]?.Memory;
  if (!memory || Driver === 'raw_exec') return 0;
  const hard = Math.max(Number(Config?.['memory_hard_limit']) || 0, memory.MemoryMaxMB);
  return hard > 0 || memory.MemoryMaxMB === noMemoryLimit ? hard : memory.MemoryMB;
}

/** Returns the sum of the memory limits of an allocation's lasting tasks in MiB, or 0 if one of them has none. */
export function allocMemoryLimitMb(alloc: Allocation): number {
  const tasks = alloc.Job?.TaskGroups?.find(({ Name }) => Name === alloc.TaskGroup)?.Tasks ?? [];
  const limits = tasks
    .filter(({ Lifecycle }) => !Lifecycle || Lifecycle.Sidecar)
    .map((task) => taskMemoryLimitMb(alloc, task));
  return limits.includes(0) ? 0 : limits.reduce((sum, limit) => sum + limit, 0);
}
