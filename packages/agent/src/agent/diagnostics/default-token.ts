// SPDX-License-Identifier: MPL-2.0
// What the agent's default catalog token grants to requests without a token.

import { CatalogACL_Rights, make } from '@serai/api';
import { AppError } from '#base';
import { type ConsulRuleSet, privilegesOf } from '#consul';
import type { RpcCaller } from '#rpc';

/** What an agent's default catalog token grants, such as `key:write`. */
export interface DefaultTokenRights {
  readonly privileges: readonly string[];
  readonly grants: readonly string[];
}

const none: DefaultTokenRights = { privileges: [], grants: [] };

/**
 * Asks a server what the agent's default Consul ACL token grants to requests without a token: everything (`grants`),
 * and the writes and sensitive reads among that (`privileges`). An unknown token grants nothing.
 */
export async function defaultTokenPrivileges(
  { region, token }: { readonly region: string; readonly token: string },
  { rpc, signal }: { readonly rpc: RpcCaller; readonly signal: AbortSignal },
): Promise<DefaultTokenRights> {
  if (token === '') return none;
  const args = make(CatalogACL_Rights.request, { Region: region, AllowStale: true, AuthToken: token });
  try {
    const { Enabled, Management, Rights } = await rpc.call(CatalogACL_Rights, args, { signal });
    // A server without catalog ACLs ignores tokens, and is reported itself.
    if (!Enabled) return none;
    if (Management) return { privileges: ['management'], grants: ['management'] };
    const ruleSets = Array.isArray(Rights) ? (Rights as ConsulRuleSet[]) : [];
    const grants = ruleSets
      .flatMap(({ rules }) => rules)
      .filter(({ level }) => level !== 'deny')
      .map(({ on, level }) => `${on}:${level}`);
    return { privileges: privilegesOf(ruleSets), grants: [...new Set(grants)].sort() };
  } catch (error) {
    if (['denied', 'unsupported'].includes(AppError.from(error).code)) return none;
    throw error;
  }
}
