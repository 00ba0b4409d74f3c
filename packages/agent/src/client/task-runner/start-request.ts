// SPDX-License-Identifier: MPL-2.0
// Translates a task and the setup from its hooks into a driver request. Pure.

import { AllocatedTaskResources, LogConfig, zero } from '@serai/api';
import type { Random } from '#base';
import type { TaskSetup, TaskStart } from '#drivers';
import { hasDockerHealth, mayFailImageCheck, pinnedReference } from '#model';
import { withoutDeviceFiles } from '../task/confined-account.ts';
import { taskEnv } from '../task/env-builder.ts';
import type { TaskContext } from '../task/task-hook.ts';

/** Builds the request with which a driver starts a task. @throws AppError if the driver rejects the `config` block */
export function startRequest(context: TaskContext, setup: TaskSetup, random: Random): TaskStart {
  const { task, driver, alloc, job, group, node, paths } = context;
  const env = taskEnv({ ...setup.env, ...setup.secrets }, context);
  const { Ports, Networks } = alloc.AllocatedResources?.Shared ?? {};
  const pinnedImage = pinnedReference(job, group.Name, task.Name);
  return {
    ...setup,
    ...(pinnedImage ? { pinnedImage } : {}),
    ...(hasDockerHealth(job, task) && !mayFailImageCheck(job, task) && { isCheckedByClient: true }),
    ...(job.OneOffMode?.IsAttached && !task.Lifecycle && { isAttached: true }),
    ...(!context.first && { isRestart: true }),
    id: startId(alloc.ID, task.Name, random),
    allocId: alloc.ID,
    ...(alloc.FirstAllocation && { firstAllocId: alloc.FirstAllocation }),
    taskName: task.Name,
    jobName: job.Name,
    owner: {
      jobId: job.ID,
      namespace: alloc.Namespace,
      ...(job.ConfinedAs && { confinedAs: job.ConfinedAs }),
      groupName: group.Name,
      nodeId: node.ID,
      nodeName: node.Name,
    },
    siblings: (group.Tasks?.length ?? 1) - 1,
    userName: env.replace(task.User),
    ports: Ports ?? [],
    dns: Networks?.[0]?.DNS ?? null,
    config: withoutDeviceFiles(context.job, driver.parseConfig(env.replaceConfig(task.Config ?? {}))),
    paths,
    resources: alloc.AllocatedResources?.Tasks?.[task.Name] ?? zero(AllocatedTaskResources),
    logs: task.LogConfig ?? { ...zero(LogConfig), MaxFiles: 10, MaxFileSizeMB: 10 },
  };
}

/** `<allocId>/<task>/<8 hex>` */
function startId(allocId: string, task: string, random: Random): string {
  return `${allocId}/${task}/${Buffer.from(random.bytes(4)).toString('hex')}`;
}
