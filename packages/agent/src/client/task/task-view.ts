// SPDX-License-Identifier: MPL-2.0
// The view of a task that lifecycle ordering uses.

import type { Task } from '@serai/api';

/** The lifecycle phase in which a task runs. */
export type TaskPhase = 'prestart' | 'main' | 'poststart' | 'poststop';

/**
 * A task's lifecycle settings and current state, from which a client orders the starts and stops of an allocation's
 * tasks.
 */
export interface TaskView {
  readonly name: string;
  readonly phase: TaskPhase;
  /** Keeps running alongside the main tasks. Other prestart tasks must finish first. */
  readonly sidecar: boolean;
  /** The tasks of its phase that it waits for. */
  readonly after?: readonly string[] | null | undefined;
  /** The tasks whose checks must pass before it starts. */
  readonly waitForHealthy?: readonly string[] | null | undefined;
  readonly leader: boolean;
  readonly state: 'pending' | 'running' | 'dead';
  readonly failed: boolean;
  /** Has run at least once. */
  readonly started: boolean;
  /** Has been allowed to start. */
  readonly released: boolean;
  /** Has been asked to stop permanently. */
  readonly killed: boolean;
  readonly plannedRestart?: PlannedRestart | undefined;
}

/** A task restart in progress that a user, a template or a secret requested. */
export interface PlannedRestart {
  /** Whether the group's services stay registered meanwhile. */
  readonly keepsGroupServices: boolean;
  /** The names of the services that its templates list, which stay registered too. `*` stands for all unpublished ones. */
  readonly listedServices?: readonly string[];
}

/** Returns the phase and sidecar flag from a task's `lifecycle` block. */
export function phaseOf(task: Pick<Task, 'Lifecycle'>): { phase: TaskPhase; sidecar: boolean } {
  const lifecycle = task.Lifecycle;
  switch (lifecycle?.Hook) {
    case 'prestart':
    case 'poststart':
      return { phase: lifecycle.Hook, sidecar: lifecycle.Sidecar };
    case 'poststop':
      return { phase: 'poststop', sidecar: false };
    default:
      return { phase: 'main', sidecar: false };
  }
}
