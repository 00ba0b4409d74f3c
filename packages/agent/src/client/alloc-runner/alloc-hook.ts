// SPDX-License-Identifier: MPL-2.0
// Allocation hooks, and the functions that run them at these points:
//
//   prerun (in order) → tasks run, with watch alongside → tasks are stopped → postrun (reverse order)

import type { Allocation, Job, Service, TaskGroup, TaskState } from '@serai/api';
import { AppError, type Clock, type Logger, retryOnResourceExhaustion } from '#base';
import type { CheckHealth } from '../checks/check-runner.ts';
import type { AllocSetup } from '../store/alloc-record.ts';
import type { AllocDir } from '../task/alloc-dir.ts';
import type { TaskEventDraft } from '../task/task-events.ts';
import type { TaskPhase } from '../task/task-view.ts';

/** A task's name, lifecycle phase and state, as given to the client's allocation setup and teardown steps (hooks). */
export interface HookedTask {
  readonly name: string;
  readonly phase: TaskPhase;
  readonly sidecar: boolean;
  readonly state: TaskState;
  /** False unless its process is known to run. `state` also says `running` before recovery and during cleanup. */
  readonly isAlive?: boolean;
  /** Its volume was emptied for a dump that is not loaded yet. */
  readonly awaitsDump?: boolean | undefined;
}

/**
 * A client's view of the other allocations on its node, with which a new allocation waits for those that it replaces or
 * preempts.
 */
export interface LocalAllocs {
  /** Resolves when an allocation's tasks have stopped, or immediately if it is not on this node. */
  untilTerminal(allocId: string, signal: AbortSignal): Promise<void>;
  /** Resolves when the allocations that one replaces have stopped or are unreachable. `onWait` gets those on other nodes. */
  untilPredecessorsExit(
    alloc: Allocation,
    signal: AbortSignal,
    onWait: (running: Allocation) => void,
  ): Promise<void>;
  isLocal(allocId: string): boolean;
  /**
   * Returns the ID of the allocation that one takes over from, or ''. That is its previous allocation, unless that one
   * was replaced while it waited for an older allocation, which still runs on this node. Without a previous
   * allocation, it is the same instance of the job if that is still stopping here.
   */
  predecessorOf(alloc: Allocation): string;
  /** Returns the IDs of the older allocations on this node that still use a single-writer volume of this one. */
  earlierWriters(alloc: Allocation): readonly string[];
  /** Returns the IDs of the older allocations on this node whose containers this one starts again. */
  earlierContainerUsers(alloc: Allocation): readonly string[];
  /** Streams the ephemeral disk of an allocation on another node as a tar archive, once its tasks have stopped. */
  readDisk(allocId: string, signal: AbortSignal): AsyncIterable<Uint8Array>;
}

/** The allocation, services and callbacks that a client passes to each allocation setup or teardown step (hook). */
export interface AllocHookContext {
  readonly alloc: Allocation;
  readonly job: Job;
  readonly group: TaskGroup;
  /** Whether any of its tasks ran before this client process started. */
  readonly restored: boolean;
  readonly dir: AllocDir;
  readonly localAllocs: LocalAllocs;
  readonly clock: Clock;
  readonly log: Logger;
  /** Aborted when the allocation finishes or is detached. For `watch`, also when a new deployment updates it. */
  readonly signal: AbortSignal;
  tasks(): readonly HookedTask[];
  /** Returns the group's `service` blocks with their variables replaced. */
  services(): readonly Service[];
  /** Resolves when a task's state changes. */
  nextChange(signal: AbortSignal): Promise<void>;
  /** Returns the service checks that health depends on. Their changes also resolve `nextChange`. */
  checks(): readonly CheckHealth[];
  emit(event: TaskEventDraft): void;
  setHealth(healthy: boolean): void;
}

/**
 * A named setup or teardown step that a client runs before, during or after an allocation's tasks, such as creating its
 * network.
 */
export interface AllocHook {
  readonly name: string;
  /** Returns additions to the allocation's setup. It runs again after an agent restart, and omitted fields keep their values. */
  prerun?(context: AllocHookContext): Promise<Partial<AllocSetup>>;
  watch?(context: AllocHookContext): Promise<void>;
  /** Runs when the tasks start, and after each later update of the allocation in place. */
  update?(context: AllocHookContext): Promise<void>;
  postrun?(context: AllocHookContext): Promise<void>;
}

/** Retries of a prerun hook while the host is out of resources. After them, the allocation fails and can be rescheduled. */
const setupRetry = { attempts: 12, pauseMs: 5_000 };

/**
 * Runs an allocation's prerun hooks in order, and returns `before` extended with what they set up.
 * @throws AppError of the first hook that fails
 */
export async function prerun(
  hooks: readonly AllocHook[],
  context: AllocHookContext,
  before: AllocSetup,
): Promise<AllocSetup> {
  const { clock, signal } = context;
  let setup = before;
  for (const hook of hooks) {
    const added = await retryOnResourceExhaustion({ ...setupRetry, clock, signal }, () =>
      hook.prerun?.(context),
    );
    setup = { ...setup, ...added };
  }
  return setup;
}

/** Runs an allocation's postrun hooks in reverse order. A failing hook does not stop the others. */
export async function postrun(hooks: readonly AllocHook[], context: AllocHookContext): Promise<void> {
  for (const hook of hooks.toReversed()) {
    try {
      await hook.postrun?.(context);
    } catch (error) {
      if (context.signal.aborted) continue;
      context.log.error('alloc hook failed', { hook: hook.name, error: AppError.from(error) });
    }
  }
}
