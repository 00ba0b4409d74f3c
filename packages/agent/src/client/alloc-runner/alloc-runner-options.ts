// SPDX-License-Identifier: MPL-2.0
// The options and dependencies of an allocation runner.

import type { Allocation } from '@serai/api';
import type { LoggedAlloc } from '../logs/stream-files.ts';
import type { ServiceRegistry } from '../services/alloc-services.ts';
import type { AllocRecord } from '../store/alloc-record.ts';
import type { AllocStore } from '../store/alloc-store.ts';
import type { SecretsMounts } from '../task/secrets-mounts.ts';
import type { TaskRunnerDependencies } from '../task-runner/task-runner-options.ts';
import type { AllocHook, LocalAllocs } from './alloc-hook.ts';

/** The allocation that a client's allocation runner runs, with its stored state, directories and kill timeout limit. */
export interface AllocRunnerOptions {
  readonly region: string;
  readonly allocDir: string;
  /** Parent of the tasks' private state directories. */
  readonly taskStateDir: string;
  readonly maxKillTimeoutMs: number;
  /** Replaces that maximum for the services of Compose projects. */
  readonly composeKillTimeoutMs?: number | undefined;
  readonly alloc: Allocation;
  /** The stored state from before an agent restart, if any. */
  readonly record: AllocRecord | undefined;
}

/** The drivers, hooks, state store and other client services that an allocation runner uses. */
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
  readonly localAllocs: LocalAllocs;
  readonly services: ServiceRegistry;
  /** Without it, task secrets are stored on disk. */
  readonly secrets?: SecretsMounts;
  /** Retains and ships the allocation's logs before its directory is removed. */
  readonly releaseLogs?: (alloc: LoggedAlloc) => Promise<void>;
  /** In execution order. */
  readonly allocHooks: readonly AllocHook[];
  /** Called when there is a change to report to the servers. An urgent one is sent immediately. */
  readonly onUpdate: (urgent: boolean) => void;
}
