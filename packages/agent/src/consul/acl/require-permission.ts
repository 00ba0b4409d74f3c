// SPDX-License-Identifier: MPL-2.0
// Permission checks with Consul's denial messages, which name the token and the missing permission.

import { consulAnonymousTokenId } from '@serai/api';
import { AppError } from '#base';
import { type AccessLevel, type Authorizer, allows } from './authorizer.ts';

/** A Consul ACL permission as resource and access level, such as `service:write`. */
export type ConsulPermission =
  `${Exclude<keyof Authorizer, 'accessorId' | 'jobNamespaces'>}:${Exclude<AccessLevel, 'deny'>}`;

/**
 * Whether a Consul ACL token grants a permission, such as `service:write`. `name` is the resource's name, if it has
 * one.
 */
export function hasPermission(permissions: Authorizer, right: ConsulPermission, name = ''): boolean {
  const [on, needed] = right.split(':') as [
    Exclude<keyof Authorizer, 'accessorId' | 'jobNamespaces'>,
    'read' | 'write',
  ];
  return allows(permissions[on](name), needed);
}

/** Checks that a Consul ACL token grants a permission, such as `service:write`. @throws AppError `denied` */
export function requirePermission(permissions: Authorizer, right: ConsulPermission, name = ''): void {
  if (!hasPermission(permissions, right, name))
    throw new AppError('denied', denialMessage(permissions, right, name));
}

/** Formats Consul's "Permission denied" message for a missing permission. */
export function denialMessage({ accessorId = '' }: Authorizer, right: ConsulPermission, name = ''): string {
  const isAnonymous = accessorId === consulAnonymousTokenId;
  const who = accessorId === '' ? 'provided token' : `token with AccessorID '${accessorId}'`;
  const what = `${isAnonymous ? 'anonymous token' : who} lacks permission '${right.replace('Prefix', '')}'`;
  const where = name === '' ? '' : ` on ${JSON.stringify(name)}`;
  const why = 'The anonymous token is used implicitly when a request does not specify a token.';
  return `Permission denied: ${what}${where}${isAnonymous ? `. ${why}` : ''}`;
}
