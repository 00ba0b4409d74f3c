// SPDX-License-Identifier: MPL-2.0
// The state of the catalog's access control, for the posture checks.

import { consulAnonymousTokenId } from '@serai/api';
import { allows, privilegesOf } from '#consul';
import type { CatalogFacts } from '#posture';
import {
  type CatalogTokenRow,
  catalogGrant,
  isCatalogTokenExpired,
  type StateReader,
  secretHash,
} from '#state';
import type { CatalogTokenResolver } from '../consul/acl/token-resolver.ts';

/**
 * Collects the state of the Consul-compatible ACLs for the security audit: anonymous privileges, bootstrap and
 * privileged tokens.
 */
export function catalogFacts(
  state: StateReader,
  resolver: CatalogTokenResolver,
  nowMs: number,
): CatalogFacts {
  const { allowByDefault, initialManagement } = resolver.options;
  const tokens = [...state.list('catalogTokens')].filter((token) => !isCatalogTokenExpired(token, nowMs));
  const isPrivileged = (token: CatalogTokenRow): boolean => {
    const { authorizer } = resolver.ofToken(state, token);
    return allows(authorizer.acl(), 'write') || (!allowByDefault && allows(authorizer.keyring(), 'read'));
  };
  const bootstrap = catalogGrant(state, 'bootstrap', '');
  const first = tokens.find(
    ({ CreateIndex, AccessorID }) =>
      CreateIndex === bootstrap?.ResetIndex && AccessorID !== consulAnonymousTokenId,
  );
  // Older releases did not record who bootstrapped, but a token from the configuration is the operator's.
  const isConfigured =
    initialManagement !== null && first?.SecretHash === secretHash(initialManagement.reveal());
  const isOpen = bootstrap !== undefined && !bootstrap.Authorized && !isConfigured;
  const anonymous = tokens.find(({ AccessorID }) => AccessorID === consulAnonymousTokenId);
  return {
    anonymousPrivileges: anonymous ? privilegesOf(resolver.ofToken(state, anonymous).ruleSets) : [],
    openBootstrap: isOpen ? { accessorId: first?.AccessorID } : undefined,
    privilegedTokens: tokens
      .filter((token) => token !== anonymous && !(isOpen && token === first) && isPrivileged(token))
      .map(({ AccessorID, Description }) => ({ accessorId: AccessorID, description: Description })),
  };
}
