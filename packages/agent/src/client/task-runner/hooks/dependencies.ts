// SPDX-License-Identifier: MPL-2.0
// Task hook for `depends_on`. The scheduler checks dependencies before it places an allocation, but it is not involved
// when a machine reboots and starts its tasks again, and it orders a job's groups only in deployments.

import { Alloc_CheckDependencies, type Job, make } from '@serai/api';
import { AppError, backoffMs, type Clock } from '#base';
import { declaredVolumes, findTaskGroup } from '#model';
import type { RpcCaller } from '#rpc';
import type { AllocDir } from '../../task/alloc-dir.ts';
import { taskEvents } from '../../task/task-events.ts';
import type { TaskContext, TaskHook } from '../../task/task-hook.ts';

/** The client services with which a task waits for the jobs that its job depends on. */
export interface JobDependencyHookDependencies {
  readonly clock: Clock;
  readonly rpc: RpcCaller;
  readonly nodeSecret: () => string;
}

/** Timeout of one check of a task's job dependencies, in milliseconds. */
const checkTimeoutMs = 30_000;
const pauses = { minMs: 500, maxMs: 5_000 } as const;

/**
 * The task setup step (hook) that holds back an allocation's first task until the service and system jobs in its job's
 * `depends_on` are healthy, and the groups in its group's have loaded their dumps. Later starts, such as restarts after a
 * crash, don't wait and don't need the servers.
 */
export function jobDependenciesHook(deps: JobDependencyHookDependencies): TaskHook {
  const started = new WeakSet<AllocDir>();
  return {
    name: 'depends_on',
    async prestart(context) {
      const { alloc, job, task, allocDir, signal } = context;
      if (!mayWait(job, alloc.TaskGroup) || task.Lifecycle?.Hook === 'poststop') return {};
      let reported = '';
      for (let attempt = 0; !started.has(allocDir); attempt++) {
        const message = await check(deps, context);
        if (message === '') break;
        if (message !== reported) context.emit(taskEvents.waitingForDependency(message));
        reported = message;
        await deps.clock.sleep(backoffMs(pauses, attempt), signal);
      }
      return {};
    },
    async whileRunning({ allocDir }) {
      started.add(allocDir);
    },
  };
}

/** Whether a group must not start until the servers confirm its dependencies: other jobs, or groups that may load a dump. */
function mustAsk(job: Job, group: string): boolean {
  if (job.DependsOn?.length) return true;
  if (!findTaskGroup(job, group)?.DependsOn?.length) return false;
  return (job.TaskGroups ?? []).some(({ Tasks }) => Tasks?.some(({ Backup }) => Backup?.Mode === 'dump'));
}

/** Only the servers know whether a volume without a `backup` block has the recipe of its image. */
function mayWait(job: Job, group: string): boolean {
  const hasVolumes = (job.TaskGroups ?? []).some((each) => declaredVolumes(each).length > 0);
  return mustAsk(job, group) || (hasVolumes && Boolean(findTaskGroup(job, group)?.DependsOn?.length));
}

/** Returns what the allocation is waiting for, or '' if it may start. */
async function check(
  { rpc, nodeSecret }: JobDependencyHookDependencies,
  { alloc, job, region, signal }: TaskContext,
): Promise<string> {
  const method = Alloc_CheckDependencies;
  const args = make(method.request, { Region: region, AuthToken: nodeSecret(), AllocID: alloc.ID });
  try {
    return (await rpc.call(method, args, { signal, timeoutMs: checkTimeoutMs })).Message;
  } catch (error) {
    if (signal.aborted) throw error;
    if (!mustAsk(job, alloc.TaskGroup)) return '';
    return `waiting for the servers to check depends_on: ${AppError.from(error).message}`;
  }
}
