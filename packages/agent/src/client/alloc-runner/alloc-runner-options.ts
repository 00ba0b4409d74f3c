// SPDX-License-Identifier: MPL-2.0
// The options and dependencies of an allocation runner.

import type { Allocation } from '@serai/api';
import type { ServiceBook } from '../services/alloc-services.ts';
import type { AllocRecord } from '../store/alloc-record.ts';
import type { AllocStore } from '../store/alloc-store.ts';
import type { SecretsMounts } from '../task/secrets-mounts.ts';
import type { TaskRunnerDependencies } from '../task-runner/task-runner-options.ts';
import type { AllocHook, NeighbourAllocs } from './alloc-hook.ts';

export interface AllocRunnerOptions {
  readonly region: string;
  readonly allocDir: string;
  /** parent of the tasks' private state */
  readonly taskStateDir: string;
  readonly maxKillTimeoutMs: number;
  readonly alloc: Allocation;
  /** of a former life of this client */
  readonly record: AllocRecord | undefined;
}

export interface AllocRunnerDependencies
  extends Pick<
    TaskRunnerDependencies,
    | 'clock'
    | 'random'
    | 'log'
    | 'metrics'
    | 'drivers'
    | 'driverAllowed'
    | 'node'
    | 'hooks'
    | 'reap'
    | 'confirmed'
  > {
  readonly store: AllocStore;
  readonly neighbours: NeighbourAllocs;
  readonly services: ServiceBook;
  /** left out: secrets of tasks are on the disk */
  readonly secrets?: SecretsMounts;
  /** in the order in which they run */
  readonly allocHooks: readonly AllocHook[];
  /** the servers should hear of it; urgent: at once */
  readonly onUpdate: (urgent: boolean) => void;
}
