// SPDX-License-Identifier: MPL-2.0
// Checks the `acl` permission, which protects the ACL system itself.

import { AppError } from '#base';
import { type AccessLevel, requirePermission } from '#consul';
import type { CatalogTokenResolver } from './token-resolver.ts';

/** The server dependency that resolves Consul ACL tokens to their permissions. */
export interface CatalogAuthContext {
  readonly catalogTokenResolver: CatalogTokenResolver;
}

/** Requires Consul's `acl` permission, and returns the caller's level. @throws AppError `denied` */
export function requireAclPermission(
  { catalogTokenResolver }: CatalogAuthContext,
  token: string,
  needed: Exclude<AccessLevel, 'deny'>,
): AccessLevel {
  if (!catalogTokenResolver.options.enabled) throw new AppError('unauthenticated', 'ACL support disabled');
  const authorizer = catalogTokenResolver.authorizer(token);
  requirePermission(authorizer, `acl:${needed}`);
  return authorizer.acl();
}
