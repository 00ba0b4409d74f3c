// SPDX-License-Identifier: MPL-2.0
// Checks the `acl` permission, which protects the ACL system itself.

import { AppError } from '#base';
import { type AccessLevel, requirePermission } from '#consul';
import type { CatalogAuthority } from './token-resolver.ts';

/** The part of the server context that resolves Consul tokens. */
export interface RightsContext {
  readonly catalogAuthority: CatalogAuthority;
}

/** Requires Consul's `acl` permission, and returns the caller's level. @throws AppError `denied` */
export function demandAcl(
  { catalogAuthority }: RightsContext,
  token: string,
  needed: Exclude<AccessLevel, 'deny'>,
): AccessLevel {
  if (!catalogAuthority.options.enabled) throw new AppError('unauthenticated', 'ACL support disabled');
  const rights = catalogAuthority.rights(token);
  requirePermission(rights, `acl:${needed}`);
  return rights.acl();
}
