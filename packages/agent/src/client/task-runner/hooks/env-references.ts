// SPDX-License-Identifier: MPL-2.0
// A task's `env` block is interpolated before the hooks run, so references to the values that they obtain are resolved here.

import { taskEnv } from '../../task/env-builder.ts';
import { secretVariables, type TaskHook } from '../../task/task-hook.ts';

const reference =
  /secret\.|\$\{(VAULT_TOKEN|VAULT_NAMESPACE|NOMAD_TOKEN[\w-]*|NOMAD_UNIX_ADDR|CONSUL_TOKEN|CONSUL_HTTP_\w+)\}/;
/** Variables that earlier hooks set. As in Nomad, the job's own value takes precedence. */
const setByHook = /^(VAULT_TOKEN|VAULT_NAMESPACE|NOMAD_TOKEN(_[\w-]+)?|NOMAD_UNIX_ADDR)$/;

/** Task hook that resolves references to `secret` blocks, tokens and API addresses in a task's `env` block. */
export const envReferencesHook: TaskHook = {
  name: 'env',
  prestart: async (context, setup) => {
    const referring = Object.entries(context.task.Env ?? {}).filter(
      ([name, value]) => reference.test(value) || setByHook.test(name),
    );
    if (referring.length === 0) return {};
    // The job's own text is interpolated again, not the result, so that dispatch metadata can't refer to a secret.
    const inName = taskEnv(setup.env, context).replace;
    const inValue = taskEnv({ ...setup.env, ...setup.secrets }, context).replace;
    const entries = referring.map(([name, value]) => [inName(name).replace(/[=\0]/g, '_'), inValue(value)]);
    return secretVariables(Object.fromEntries(entries));
  },
};
