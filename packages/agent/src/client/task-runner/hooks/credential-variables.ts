// SPDX-License-Identifier: MPL-2.0
// A task's `env` block is interpolated before the hooks run, so references to the variables that they set are resolved here.

import { taskEnv } from '../../task/env-builder.ts';
import type { TaskHook } from '../task-hook.ts';

const reference = /\$\{(VAULT_TOKEN|VAULT_NAMESPACE|NOMAD_TOKEN[\w-]*|NOMAD_UNIX_ADDR|CONSUL_HTTP_\w+)\}/;

/** Task hook that resolves references to tokens and API addresses, such as `${VAULT_TOKEN}`, in a task's `env` block. */
export const credentialVariablesHook: TaskHook = {
  name: 'env',
  prestart: async (context, setup) => {
    // The job's own text is interpolated again, not the result, so that dispatch metadata can't refer to a token.
    const { replace } = taskEnv(setup.env, context);
    const entries = Object.entries(context.task.Env ?? {})
      .filter(([name, value]) => Object.hasOwn(setup.env, name) && reference.test(value))
      .map(([name, value]) => [name, replace(value)] as const);
    return entries.length === 0 ? {} : { env: Object.fromEntries(entries) };
  },
};
