// SPDX-License-Identifier: MPL-2.0
// Allocations.*: restart, signal, inspect and garbage collect allocations.

import {
  Allocations_Checks,
  Allocations_GarbageCollect,
  Allocations_GarbageCollectAll,
  Allocations_Restart,
  Allocations_Signal,
  Allocations_Stats,
  ClientAllocations_Health,
  make,
} from '@serai/api';
import { AppError } from '#base';
import type { Router } from '#rpc';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import { allocUsage } from '../stats/alloc-stats.ts';
import type { Timed } from './timed.ts';

/** The client components that serve the `Allocations.*` RPCs, which act on the allocations of its node. */
export interface AllocationsDependencies {
  readonly timed: Timed;
  readonly checkNode: (nodeId: string) => void;
  readonly runner: (allocId: string) => AllocRunner;
  readonly collect: (allocId: string) => Promise<void>;
  readonly collectAll: () => Promise<void>;
}

/** Registers a client's `Allocations.*` endpoints, except for exec. */
export function registerAllocations(router: Router, deps: AllocationsDependencies): void {
  const find = (allocId: string): AllocRunner => {
    if (allocId === '') throw new AppError('invalid', 'must provide a valid alloc id');
    return deps.runner(allocId);
  };
  const { timed } = deps;
  router
    .handle(Allocations_Restart, ({ AllocID, TaskName, AllTasks }) =>
      timed('allocations.restart', async () => {
        if (AllTasks && TaskName !== '')
          throw new AppError('invalid', 'cannot restart all tasks when one task is named');
        const Pending = await find(AllocID).restart(TaskName, AllTasks);
        return make(Allocations_Restart.reply, Pending.length > 0 ? { Pending } : {});
      }),
    )
    .handle(Allocations_Signal, ({ AllocID, Task, Signal }) =>
      timed('allocations.signal', async () => {
        const runner = find(AllocID);
        if (Signal === '') throw new AppError('invalid', 'must provide a signal, e.g. "SIGHUP"');
        await runner.signal(Task, Signal);
        return make(Allocations_Signal.reply, {});
      }),
    )
    .handle(Allocations_Stats, ({ AllocID, Task }) =>
      timed('allocations.stats', async () =>
        make(Allocations_Stats.reply, { Stats: await allocUsage(find(AllocID), Task) }),
      ),
    )
    .handle(Allocations_Checks, ({ AllocID }) =>
      timed('allocations.checks', () =>
        make(Allocations_Checks.reply, { Results: find(AllocID).checkResults }),
      ),
    )
    .handle(ClientAllocations_Health, ({ AllocID }) => ({ Healthy: find(AllocID).isHealthy }))
    .handle(Allocations_GarbageCollect, ({ AllocID }) =>
      timed('allocations.garbage_collect', async () => {
        if (!find(AllocID).isOver)
          throw new AppError(
            'invalid',
            `allocation "${AllocID}" is still running: only terminal allocations can be garbage collected`,
          );
        await deps.collect(AllocID);
        return make(Allocations_GarbageCollect.reply, {});
      }),
    )
    .handle(Allocations_GarbageCollectAll, ({ NodeID }) =>
      timed('allocations.garbage_collect_all', async () => {
        deps.checkNode(NodeID);
        await deps.collectAll();
        return make(Allocations_GarbageCollectAll.reply, {});
      }),
    );
}

/** Rejects an RPC that is addressed to another node. @throws AppError `not-found` */
export function checkNode(asked: string, own: string): void {
  if (asked !== '' && asked !== own) throw new AppError('not-found', `this is node "${own}", not "${asked}"`);
}
