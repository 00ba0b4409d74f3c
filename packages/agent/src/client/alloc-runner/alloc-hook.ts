// SPDX-License-Identifier: MPL-2.0
// A named step in the life of an allocation.
//
//   prerun (in order) → tasks run, watch beside them → prekill (in order) → tasks are stopped → postrun (reverse order)

import type { Allocation, Job, TaskGroup, TaskState } from '@serai/api';
import type { Clock, Logger } from '#base';
import type { CheckHealth } from '../checks/check-runner.ts';
import type { AllocSetup } from '../store/alloc-record.ts';
import type { AllocDir } from '../task/alloc-dir.ts';
import type { TaskHappening } from '../task/task-events.ts';
import type { TaskPhase } from '../task/task-view.ts';

export interface HookedTask {
  readonly name: string;
  readonly phase: TaskPhase;
  readonly sidecar: boolean;
  readonly state: TaskState;
}

/** What an allocation's hooks may learn about other allocations, such as its predecessor. */
export interface NeighbourAllocs {
  /** Resolves when the allocation's tasks have ended; at once when it is not on this node. */
  untilTerminal(allocId: string, signal: AbortSignal): Promise<void>;
  isLocal(allocId: string): boolean;
  /** The ephemeral disk of an allocation on another node, once its tasks have ended: a tar archive. */
  readDisk(allocId: string, signal: AbortSignal): AsyncIterable<Uint8Array>;
}

export interface AllocHookContext {
  readonly alloc: Allocation;
  readonly job: Job;
  readonly group: TaskGroup;
  /** a task of it ran before this client started */
  readonly restored: boolean;
  readonly dir: AllocDir;
  readonly neighbours: NeighbourAllocs;
  readonly clock: Clock;
  readonly log: Logger;
  /** aborted when the allocation is over, detached, or replaced by a newer version of itself (watch) */
  readonly signal: AbortSignal;
  tasks(): readonly HookedTask[];
  /** Resolves when the state of a task is another one. */
  nextChange(signal: AbortSignal): Promise<void>;
  /** Of the services' checks that health depends on; what changes in them is a change as well. */
  checks(): readonly CheckHealth[];
  emit(event: TaskHappening): void;
  setHealth(healthy: boolean): void;
}

export interface AllocHook {
  readonly name: string;
  /** Returns what it adds. It runs again when the agent came back: what it had added is kept until it says otherwise. */
  prerun?(context: AllocHookContext): Promise<Partial<AllocSetup>>;
  watch?(context: AllocHookContext): Promise<void>;
  prekill?(context: AllocHookContext): Promise<void>;
  postrun?(context: AllocHookContext): Promise<void>;
}
