// SPDX-License-Identifier: MPL-2.0
// Runs a task's hooks: before each start, while its process runs, and after it exits.

import { AppError, isResourceExhaustion } from '#base';
import { emptyTaskSetup, type TaskSetup } from '#drivers';
import { buildTaskEnv } from '../task/env-builder.ts';
import type { TaskContext, TaskHook, TaskRun } from '../task/task-hook.ts';
import { RenewedVariables } from '../task/task-hook.ts';
import { visiblePaths } from '../task/visible-paths.ts';
import { resolveTaskUser } from './hooks/task-user.ts';

/**
 * Runs one task's setup and teardown steps (hooks) on a client: before each start, while it runs, and after it exits.
 */
export class HookRunner {
  readonly #hooks: readonly TaskHook[];
  #ended = new AbortController();

  constructor(hooks: readonly TaskHook[]) {
    this.#hooks = hooks;
  }

  /** Runs the prestart hooks in order. @throws AppError that names the failed hook */
  async prestart(context: TaskContext): Promise<TaskSetup> {
    const own = ownEnv(context);
    let setup: TaskSetup = { ...emptyTaskSetup, env: own };
    for (const hook of this.#hooks) {
      if (!hook.prestart) continue;
      context.signal.throwIfAborted();
      try {
        const added = await hook.prestart(context, setup);
        if (added.env) context.redact(valuesNotIn(own, added.env));
        const stillSecret = (setup.secretNames ?? []).filter((name) => added.env?.[name] === undefined);
        const secretNames = [...stillSecret, ...(added.secretNames ?? [])];
        setup = {
          ...setup,
          ...added,
          secretNames,
          env: { ...setup.env, ...added.env },
          mounts: [...setup.mounts, ...(added.mounts ?? [])],
        };
      } catch (error) {
        const cause = AppError.from(error);
        throw new AppError(cause.code, `prestart hook "${hook.name}" failed: ${cause.message}`, { cause });
      }
    }
    return setup;
  }

  /** Starts all `whileRunning` hooks concurrently. They run until `processEnded` is called. */
  processRuns(context: TaskContext, run: TaskRun): void {
    this.processEnded();
    const { signal } = this.#ended;
    const shared = { ...run, renewed: new RenewedVariables() };
    for (const hook of this.#hooks) {
      void hook.whileRunning?.({ ...context, signal }, shared).catch((error: unknown) => {
        if (!signal.aborted) context.log.error('task hook failed', { hook: hook.name, error });
      });
    }
  }

  processEnded(): void {
    this.#ended.abort();
    this.#ended = new AbortController();
  }

  /** Runs the stop hooks in reverse order. A failed hook does not prevent the others from running. */
  async stop(context: TaskContext): Promise<void> {
    for (const hook of this.#hooks.toReversed()) {
      try {
        await hook.stop?.(context);
      } catch (error) {
        context.log.error('task hook failed', { hook: hook.name, error });
      }
    }
  }
}

/**
 * Reconstructs a task's environment and user from its job alone, for a task whose persisted state does not include
 * those that it was started with.
 */
export async function setupFromJob(context: TaskContext): Promise<TaskSetup> {
  const env = ownEnv(context);
  return { ...emptyTaskSetup, env, user: await resolveTaskUser(context, env) };
}

/**
 * Returns the values of a task's environment `env` that don't come from the job or the allocation: tokens and the
 * output of templates.
 */
export function addedValues(context: TaskContext, env: TaskSetup['env']): readonly string[] {
  return valuesNotIn(ownEnv(context), env);
}

function valuesNotIn(own: TaskSetup['env'], env: TaskSetup['env']): readonly string[] {
  const values = Object.values(env);
  if (values.length === 0) return [];
  const known = new Set(Object.values(own));
  return values.filter((value) => !known.has(value));
}

/** Returns the environment variables of a task that come from its job and allocation, without those that hooks add. */
export function ownEnv(context: TaskContext): TaskSetup['env'] {
  const { paths, driver } = context;
  return buildTaskEnv({ ...context, paths: visiblePaths(paths, driver.capabilities.fsIsolation) }).env;
}

/** Whether a task's start error may be temporary, so that its restart policy applies. */
export function isRecoverable(error: AppError): boolean {
  return ['unavailable', 'timeout', 'limit'].includes(error.code) || isResourceExhaustion(error);
}
