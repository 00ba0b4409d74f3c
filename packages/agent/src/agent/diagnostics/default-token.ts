// SPDX-License-Identifier: MPL-2.0
// What the agent's default catalog token grants to requests without a token.

import { CatalogACL_Rights, make } from '@serai/api';
import { AppError } from '#base';
import { type ConsulRuleSet, privilegesOf } from '#consul';
import type { RpcCaller } from '#rpc';

/**
 * Asks a server which writes and sensitive reads the agent's default Consul ACL token grants to requests without a
 * token. An unknown token grants none.
 */
export async function defaultTokenPrivileges(
  { region, token }: { readonly region: string; readonly token: string },
  { rpc, signal }: { readonly rpc: RpcCaller; readonly signal: AbortSignal },
): Promise<string[]> {
  if (token === '') return [];
  const args = make(CatalogACL_Rights.request, { Region: region, AllowStale: true, AuthToken: token });
  try {
    const { Enabled, Management, Rights } = await rpc.call(CatalogACL_Rights, args, { signal });
    // A server without catalog ACLs ignores tokens, and is reported itself.
    if (!Enabled) return [];
    return Management
      ? ['management']
      : privilegesOf(Array.isArray(Rights) ? (Rights as ConsulRuleSet[]) : []);
  } catch (error) {
    if (['denied', 'unsupported'].includes(AppError.from(error).code)) return [];
    throw error;
  }
}
