// SPDX-License-Identifier: MPL-2.0
// Task hook for a task's `consul` block. The built-in catalog accepts the workload identity as a token, so there is no login.

import { requestsConsulToken } from '#model';
import { defaultIdentityName } from '#secrets';
import type { IdentityDependencies } from '../../identity/identity-renewal.ts';
import { LastIdentities } from '../../identity/last-identities.ts';
import { taskEvents } from '../../task/task-events.ts';
import type { TaskHook } from '../task-hook.ts';

/** Creates the task hook that provides `CONSUL_TOKEN`, `CONSUL_HTTP_TOKEN` and `secrets/consul_token`. */
export function consulTokenHook(deps: Pick<IdentityDependencies, 'identities' | 'clock'>): TaskHook {
  const last = new LastIdentities(deps.identities, deps.clock);
  return {
    name: 'consul_token',
    prestart: async ({ alloc, task, node, allocDir, signal, emit, redact }, { user }) => {
      if (!requestsConsulToken(task)) return {};
      if (node.Attributes?.['consul.builtin'] !== 'true') {
        emit(
          taskEvents.hookMessage(
            'The task gets no Consul token: this node does not use the built-in catalog',
          ),
        );
        return {};
      }
      const [signed] = await last.signOrReuse(
        { alloc, taskName: task.Name, names: [defaultIdentityName] },
        signal,
      );
      const token = signed?.token ?? '';
      redact([token]);
      await allocDir.writeSecret(task.Name, 'secrets/consul_token', {
        data: Buffer.from(token),
        owner: user ?? undefined,
      });
      const names = ['CONSUL_TOKEN', 'CONSUL_HTTP_TOKEN'].filter((name) => task.Env?.[name] === undefined);
      return { env: Object.fromEntries(names.map((name) => [name, token])) };
    },
    stop: async ({ alloc, task }) => last.forget(alloc.ID, task.Name),
  };
}
