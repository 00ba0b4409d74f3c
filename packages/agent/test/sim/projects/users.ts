// SPDX-License-Identifier: MPL-2.0
// The people of a run with projects: an administrator, and in each namespace a developer with the smallest policy of the
// Compose guide. They send the requests that the CLI sends.

import * as api from '@serai/api';
import { newRecoveryKey } from '#backup';
import { must, type Random } from '#base';
import type { RpcCaller } from '#rpc';
import { projectId, variablePath } from './files.ts';
import { namespaces } from './steps.ts';
import type { World } from './world.ts';

export type Call = <M extends api.RpcMethod>(
  method: M,
  args: Partial<api.RequestOf<M>>,
) => Promise<api.ReplyOf<M>>;

const policyOf = (namespace: string): string => `
namespace "${namespace}" {
  capabilities = ["submit-job", "list-jobs", "read-job", "read-logs", "alloc-exec", "host-volume-read", "host-volume-create", "host-volume-delete"]
  variables {
    path "${variablePath}" { capabilities = ["read", "write", "destroy"] }
  }
}`;

export class Users {
  /** The token of each namespace's developer. */
  readonly developers = new Map<string, api.ACLToken>();
  adminToken = '';
  /** While this is set, callers disconnect right after they have sent a change. */
  hangsUp = false;
  readonly #world: World;
  readonly #rpc: RpcCaller;
  #hired = 0;

  constructor(world: World) {
    this.#world = world;
    this.#rpc = world.deps.network.caller('user', world.deps.clock);
  }

  get admin(): Call {
    return this.withToken(this.adminToken, 'default');
  }

  developer(namespace: string): Call {
    return this.withToken(must(this.developers.get(namespace), 'developer').SecretID, namespace);
  }

  withToken(AuthToken: string, Namespace: string): Call {
    return (method, args) => {
      const gone = new AbortController();
      if (this.hangsUp && method.effect !== 'read') this.#world.deps.clock.after(2, () => gone.abort());
      const request = api.make(method.request, { Region: 'global', AuthToken, Namespace, ...args });
      return this.#rpc.call(method, request as never, { timeoutMs: 60_000, signal: gone.signal });
    };
  }

  async setUp(random: Random): Promise<void> {
    this.adminToken = must((await this.admin(api.ACL_Bootstrap, {})).Tokens?.[0], 'token').SecretID;
    await this.admin(api.Namespace_UpsertNamespaces, {
      Namespaces: namespaces.map((Name) => api.make(api.Namespace, { Name })),
    });
    await this.admin(api.ACL_UpsertPolicies, {
      Policies: namespaces.map((Name) => api.make(api.ACLPolicy, { Name, Rules: policyOf(Name) })),
    });
    await this.hire();
    const Setup = api.make(api.BackupSetup, {
      Target: api.make(api.BackupTargetSpec, {
        URL: 's3:https://target.invalid/bucket',
        AccessKeyID: 'id',
        SecretAccessKey: 'key',
      }),
      RecoveryKey: newRecoveryKey(random).reveal(),
      Interval: random.int(8) === 0 ? 2 * api.minute : 0,
      KeepLast: 1 + random.int(2),
      KeepDaily: 0,
      KeepWeekly: 0,
    });
    await this.admin(api.Backup_Setup, { Setup });
  }

  /** Gives each namespace a developer, if it has none. */
  async hire(): Promise<void> {
    for (const namespace of namespaces) {
      if (this.#world.state.get('aclTokens', this.developers.get(namespace)?.AccessorID ?? '')) continue;
      const token = api.make(api.ACLToken, {
        Name: `developer-${++this.#hired}`,
        Type: 'client',
        Policies: [namespace],
      });
      this.developers.set(
        namespace,
        must((await this.admin(api.ACL_UpsertTokens, { Tokens: [token] })).Tokens?.[0], 'token'),
      );
    }
  }

  /** Reports a violation if a token can read a project or its secret. */
  async requireDenied(whose: string, token: string, namespace: string): Promise<void> {
    const call = this.withToken(token, namespace);
    const replies = await Promise.allSettled([
      call(api.Variables_Read, { Path: variablePath }),
      call(api.Project_Get, { JobID: projectId }),
    ]);
    if (replies.some(({ status }) => status === 'fulfilled'))
      this.#world.deps.violation('access', `${whose} can read in ${namespace}`);
  }

  async attention(): Promise<readonly api.AttentionItem[]> {
    return (await this.admin(api.Overview_Attention, { Namespace: '*' })).Attention?.Items ?? [];
  }
}
