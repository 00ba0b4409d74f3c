// SPDX-License-Identifier: MPL-2.0
// Task hook for templates.

import { AppError, Semaphore } from '#base';
import type { TaskSetup } from '#drivers';
import { taskEvents } from '../../task/task-events.ts';
import type { TaskContext, TaskHook } from '../../task/task-hook.ts';
import { NamespaceBudgets } from '../../templates/memory-budget.ts';
import { TaskTemplates, type TemplateDependencies } from '../../templates/task-templates.ts';

/** Maximum number of files that a client reads concurrently for templates, one per task. Further reads wait. */
const maxTemplateFileReads = 2;

/** Creates the task hook that renders files and variables before each start and updates them while the task runs. */
export const templatesHook = (given: TemplateDependencies): TaskHook => {
  const deps = { ...given, budgets: new NamespaceBudgets(), fileReads: new Semaphore(maxTemplateFileReads) };
  /** Kept from a task's first start until it is dead, so that restarts do not fetch the data again. */
  const open = new Map<string, TaskTemplates>();
  const keyOf = ({ alloc, task }: Pick<TaskContext, 'alloc' | 'task'>): string => `${alloc.ID}/${task.Name}`;
  const close = (key: string): void => {
    open.get(key)?.close();
    open.delete(key);
  };
  const templatesOf = async (context: TaskContext, setup: TaskSetup): Promise<TaskTemplates> => {
    const known = open.get(keyOf(context));
    if (known) return known;
    const templates = await TaskTemplates.open(context, setup, deps);
    // The task may have ended meanwhile, and then nothing else would release their memory.
    if (context.signal.aborted) templates.close();
    context.signal.throwIfAborted();
    open.set(keyOf(context), templates);
    return templates;
  };
  return {
    name: 'template',
    prestart: async (context, setup) => {
      if (!context.task.Templates?.length) return {};
      const key = keyOf(context);
      // Starting afresh reads all data again, also for `once`, and rewrites the files.
      if (context.task.RestartPolicy?.RenderTemplates) close(key);
      try {
        const templates = await templatesOf(context, setup);
        const { env, secretNames } = await templates.prepare(context, setup);
        return Object.keys(env).length === 0 ? {} : { env, secretNames, envBeforeTemplates: setup.env };
      } catch (error) {
        close(key);
        throw error;
      }
    },
    whileRunning: async (context, run) => {
      if (!context.task.Templates?.length) return;
      // After an agent restart, templates must not see their own variables, or their output would change.
      const setup = { ...run.setup, env: run.setup.envBeforeTemplates ?? run.setup.env };
      const templates = await templatesOf(context, setup).catch((error: unknown) => {
        const reason = `templates are not updated until the task restarts: ${AppError.from(error).message}`;
        if (!context.signal.aborted) context.emit(taskEvents.template(reason));
        throw error;
      });
      if (run.recovered) templates.inherit(run.setup);
      await templates.keep(context, { ...run, setup });
    },
    stop: async (context) => close(keyOf(context)),
  };
};
