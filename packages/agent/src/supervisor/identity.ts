// SPDX-License-Identifier: MPL-2.0
// Resolves a task's user to numeric IDs from /etc/passwd and /etc/group.

import { readFileSync } from 'node:fs';
import { AppError } from '#base';

/** A Unix account with its numeric IDs and home directory. */
export interface UserIdentity {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
  /** Supplementary groups, including the primary one. */
  readonly groups: readonly number[];
  readonly home: string;
  /** Whether its processes can't gain privileges, for example through a setuid file. */
  readonly isConfined?: true;
}

/** Maximum number of supplementary groups given to a task. Further ones are ignored. The kernel allows 65,536. */
const maxGroups = 1024;

/**
 * Resolves a user name or ID from the contents of /etc/passwd and /etc/group.
 * @throws AppError `invalid` when there is no such user.
 */
export function resolveIdentity(user: string, passwd: string, group: string): UserIdentity {
  const entries = passwd.split('\n').map((line) => line.split(':'));
  const isNumber = /^\d{1,10}$/.test(user);
  const entry =
    entries.find((fields) => fields[0] === user) ??
    (isNumber ? entries.find((fields) => fields[2] === user) : undefined);
  const [name = '', , uidText = '', gidText = '', , home = '/'] = entry ?? [];
  const uid = Number.parseInt(uidText, 10);
  const gid = Number.parseInt(gidText, 10);
  if (!entry || user === '' || Number.isNaN(uid) || Number.isNaN(gid))
    throw new AppError(
      'invalid',
      `unknown user ${JSON.stringify(user)}: it is not in /etc/passwd of this client`,
    );
  const groups = new Set([gid]);
  for (const line of group.split('\n')) {
    const [, , id = '', members = ''] = line.split(':');
    if (groups.size < maxGroups && /^\d+$/.test(id) && members.split(',').includes(name))
      groups.add(Number(id));
  }
  return { name, uid, gid, groups: [...groups], home: home === '' ? '/' : home };
}

/** Resolves a user name or ID on this host. @throws AppError `invalid` if there is no such user */
export async function lookUpIdentity(user: string): Promise<UserIdentity> {
  return resolveIdentity(user, readFileSync('/etc/passwd', 'utf8'), groupsText());
}

function groupsText(): string {
  try {
    return readFileSync('/etc/group', 'utf8');
  } catch {
    return '';
  }
}
