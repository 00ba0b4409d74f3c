// SPDX-License-Identifier: MPL-2.0
// Permission checks with Consul's denial messages, which name the token and the missing permission.

import { AppError } from '#base';
import { type Authorizer, allows, type Level } from './authorizer.ts';

/** A catalog permission, such as `service:write`. */
export type Right = `${Exclude<keyof Authorizer, 'accessorId'>}:${Exclude<Level, 'deny'>}`;

/** Accessor ID of the token that applies to requests without one. */
export const anonymousId = '00000000-0000-0000-0000-000000000002';

/** Whether an authorizer grants a catalog permission. `name` is the resource's name, if it has one. */
export function hasRight(rights: Authorizer, right: Right, name = ''): boolean {
  const [on, needed] = right.split(':') as [Exclude<keyof Authorizer, 'accessorId'>, 'read' | 'write'];
  return allows(rights[on](name), needed);
}

/** Requires a catalog permission. @throws AppError `denied` */
export function demand(rights: Authorizer, right: Right, name = ''): void {
  if (!hasRight(rights, right, name)) throw new AppError('denied', refusal(rights, right, name));
}

/** Formats Consul's "Permission denied" message for a missing permission. */
export function refusal({ accessorId = '' }: Authorizer, right: Right, name = ''): string {
  const isAnonymous = accessorId === anonymousId;
  const who = accessorId === '' ? 'provided token' : `token with AccessorID '${accessorId}'`;
  const what = `${isAnonymous ? 'anonymous token' : who} lacks permission '${right.replace('Prefix', '')}'`;
  const where = name === '' ? '' : ` on ${JSON.stringify(name)}`;
  const why = 'The anonymous token is used implicitly when a request does not specify a token.';
  return `Permission denied: ${what}${where}${isAnonymous ? `. ${why}` : ''}`;
}
