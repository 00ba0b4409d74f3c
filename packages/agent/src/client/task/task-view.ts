// SPDX-License-Identifier: MPL-2.0
// The view of a task that lifecycle ordering and service registration use.

import type { Task, TaskGroup } from '@serai/api';

/** The lifecycle phase in which a task runs. */
export type TaskPhase = 'prestart' | 'main' | 'poststart' | 'poststop';

/**
 * The lifecycle of an allocation, and of each of its tasks. Whoever asks for a stop, it leaves traffic while it is
 * `draining`, before any process is signaled. A task that restarts goes from there back to `starting`.
 */
export type Stage = 'starting' | 'serving' | 'draining' | 'stopped';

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
  /** Whether it is a Compose service in another one's network, which stops before that one. */
  readonly sharesNetwork?: boolean;
  readonly state: 'pending' | 'running' | 'dead';
  readonly failed: boolean;
  /** Has run at least once. */
  readonly started: boolean;
  /** Has been allowed to start. */
  readonly released: boolean;
  /** Has been asked to stop permanently. */
  readonly killed: boolean;
  readonly restart?: RestartRequest | undefined;
  /** Its volume was emptied for a dump that is not loaded yet. */
  readonly awaitsDump?: boolean | undefined;
  /** Its `post_start` commands have yet to succeed once. */
  readonly awaitsPostStart?: boolean;
}

/** A restart of a task, from its request until the next start has succeeded or failed. */
export interface RestartRequest {
  /** Whether a failing check caused it, so that it counts against the restart policy. */
  readonly failure?: boolean;
  readonly kept?: KeptServices;
}

/** The services that stay registered while a template restarts a task, since they may be part of its output. */
export interface KeptServices {
  /** `*` stands for all. */
  readonly names: readonly string[];
  /** Whether the group's services stay too. */
  readonly ofGroup?: boolean;
}

/** Returns a task's stage. */
export function stageOf({ state, killed, restart }: TaskView): Stage {
  if (state === 'dead') return 'stopped';
  if (state === 'pending') return 'starting';
  return killed || restart ? 'draining' : 'serving';
}

/** Whether a task runs for as long as its allocation does. */
export function isLongRunning({ phase, sidecar }: Pick<TaskView, 'phase' | 'sidecar'>): boolean {
  return phase === 'main' || (phase !== 'poststop' && sidecar);
}

/** Returns the time in milliseconds that a task may take to stop: both shutdown delays and its kill timeout. */
export function stopTimeMs({ task, group }: { readonly task: Task; readonly group: TaskGroup }): number {
  return ((group.ShutdownDelay ?? 0) + task.ShutdownDelay + task.KillTimeout) / 1e6;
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

/** Whether a task may restart with the last values of a `secret` block during an outage, because they can't expire. */
export function isLastingSecret({ Provider, Config }: NonNullable<Task['Secrets']>[number]): boolean {
  return Provider !== 'vault' || Config?.['engine'] === 'kv_v2';
}
