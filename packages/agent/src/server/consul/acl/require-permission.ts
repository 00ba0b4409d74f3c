// SPDX-License-Identifier: MPL-2.0
// Access control is itself guarded by the right `acl`.

import { AppError } from '#base';
import { type AccessLevel, requirePermission } from '#consul';
import type { CatalogAuthority } from './token-resolver.ts';

export interface RightsContext {
  readonly catalogAuthority: CatalogAuthority;
}

/** @returns what the caller has. @throws AppError `denied` */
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
