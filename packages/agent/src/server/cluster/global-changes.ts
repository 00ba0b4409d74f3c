// SPDX-License-Identifier: MPL-2.0
// Decides which calls are forwarded to the authoritative region.

import type { ACLToken, RpcMethod } from '@serai/api';
import type { StateReader } from '#state';

/**
 * Whether an RPC changes ACL objects that are replicated across regions, and must therefore go to the authoritative
 * region.
 */
export function changesGlobalAcl(
  { access }: Pick<RpcMethod, 'access'>,
  args: unknown,
  state: StateReader,
): boolean {
  const { Tokens, AccessorIDs, AuthMethodName } = args as {
    readonly Tokens?: readonly ACLToken[] | null;
    readonly AccessorIDs?: readonly string[] | null;
    readonly AuthMethodName?: string;
  };
  if (access.global === 'by-auth-method')
    return state.get('aclAuthMethods', AuthMethodName ?? '')?.TokenLocality === 'global';
  if (access.global === 'by-token')
    return (
      (Tokens ?? []).some(({ Global }) => Global) ||
      (AccessorIDs ?? []).some((id) => state.get('aclTokens', id)?.Global === true)
    );
  return access.global === 'always';
}
