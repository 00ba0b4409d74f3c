// SPDX-License-Identifier: MPL-2.0
// Task hook for a task's `consul` block. The built-in catalog accepts the workload identity as a token, while an
// external Consul needs a login.

import { requestsConsulToken } from '#model';
import { defaultIdentityName } from '#secrets';
import type { ConsulLogins } from '../../consul/consul-logins.ts';
import type { IdentityDependencies } from '../../identity/identity-renewal.ts';
import { LastIdentities } from '../../identity/last-identities.ts';
import { taskEvents } from '../../task/task-events.ts';
import { secretVariables, type TaskContext, type TaskHook } from '../../task/task-hook.ts';

/** The external Consul that tasks log in to, if the client has one. */
export interface ConsulTokenDependencies {
  readonly consul?: { readonly logins: Pick<ConsulLogins, 'loginTask'> };
}

/** Creates the task hook that provides `CONSUL_TOKEN`, `CONSUL_HTTP_TOKEN` and `secrets/consul_token`. */
export function consulTokenHook(
  deps: ConsulTokenDependencies & Pick<IdentityDependencies, 'identities' | 'clock'>,
): TaskHook {
  const last = new LastIdentities(deps.identities, deps.clock);
  const tokenOf = async ({
    alloc,
    task,
    node,
    signal,
  }: TaskContext): ReturnType<ConsulLogins['loginTask']> => {
    if (deps.consul) {
      const login = await deps.consul.logins.loginTask(alloc.ID, task);
      return { rejection: 'set consul.task_identity on the servers, and run the job again', ...login };
    }
    if (node.Attributes?.['consul.builtin'] !== 'true')
      return { rejection: 'this node uses neither the built-in catalog nor an external Consul' };
    const [signed] = await last.signOrReuse(
      { alloc, taskName: task.Name, names: [defaultIdentityName] },
      signal,
    );
    return { token: signed?.token ?? '' };
  };
  return {
    name: 'consul_token',
    prestart: async (context, { user }) => {
      const { task, allocDir, emit, redact } = context;
      if (!requestsConsulToken(task)) return {};
      const { token, rejection } = await tokenOf(context);
      if (token === undefined) {
        emit(taskEvents.hookMessage(`The task gets no Consul token: ${rejection}`));
        return {};
      }
      redact([token]);
      await allocDir.writeSecret(task.Name, 'secrets/consul_token', {
        data: Buffer.from(token),
        owner: user ?? undefined,
      });
      const names = ['CONSUL_TOKEN', 'CONSUL_HTTP_TOKEN'].filter((name) => task.Env?.[name] === undefined);
      return secretVariables(Object.fromEntries(names.map((name) => [name, token])));
    },
    whileRunning: async ({ alloc, task }, { recovered, setup }) => {
      const token = (setup.envBeforeTemplates ?? setup.env)['CONSUL_TOKEN'];
      if (recovered && token) last.inherit(alloc.ID, task.Name, new Map([[defaultIdentityName, token]]));
    },
    stop: async ({ alloc, task }) => last.forget(alloc.ID, task.Name),
  };
}
