// SPDX-License-Identifier: MPL-2.0
// Task hooks for workload identities.

import { type IdentityDependencies, renewIdentities } from '../../identity/identity-renewal.ts';
import { LastIdentities } from '../../identity/last-identities.ts';
import { heldIdentities, issueIdentities, requestedIdentities } from '../../identity/task-identities.ts';
import { secretVariables, type TaskContext, type TaskHook } from '../../task/task-hook.ts';

/** The share of its lifetime that a token may have used up when its task starts. */
const maxAgeAtStart = 0.1;
const nsPerMs = 1e6;

/**
 * Creates the task hooks for workload identities. `issue` issues them at each start and renews them while the task
 * runs. `refresh` follows the hooks that can wait indefinitely, such as templates, and replaces tokens that aged meanwhile.
 */
export function identityHooks(deps: IdentityDependencies): { issue: TaskHook; refresh: TaskHook } {
  const { clock } = deps;
  const last = new LastIdentities(deps.identities, clock);
  const signer = { sign: last.signOrReuse };
  const issued = new Map<
    string,
    { readonly atMs: number; readonly env: Readonly<Record<string, string>>; readonly withdrawals: number }
  >();
  const keyOf = ({ alloc, task }: TaskContext): string => `${alloc.ID}/${task.Name}`;
  return {
    issue: {
      name: 'identity',
      prestart: async (context, setup) => {
        const withdrawals = deps.notices?.withdrawals ?? 0;
        const env = await issueIdentities(context, setup, signer);
        if (requestedIdentities(context.task).length > 0)
          issued.set(keyOf(context), { atMs: clock.nowMs(), env, withdrawals });
        return secretVariables(env);
      },
      whileRunning: async (context, run) => {
        if (run.recovered)
          last.inherit(context.alloc.ID, context.task.Name, await heldIdentities(context, run.setup));
        await renewIdentities(
          context,
          run,
          { ...deps, identities: last },
          issued.get(keyOf(context))?.withdrawals,
        );
      },
      stop: async (context) => {
        last.forget(context.alloc.ID, context.task.Name);
        issued.delete(keyOf(context));
      },
    },
    refresh: {
      name: 'identity',
      prestart: async (context, setup) => {
        const before = issued.get(keyOf(context));
        if (!before) return {};
        const ageNs = (clock.nowMs() - before.atMs) * nsPerMs;
        if (!requestedIdentities(context.task).some(({ TTL }) => TTL && ageNs > TTL * maxAgeAtStart))
          return {};
        const env = Object.entries(await issueIdentities(context, setup, signer));
        // A variable that an env template has overridden keeps its value.
        return secretVariables(
          Object.fromEntries(env.filter(([name]) => setup.env[name] === before.env[name])),
        );
      },
    },
  };
}
