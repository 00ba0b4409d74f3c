// SPDX-License-Identifier: MPL-2.0
// The account that the `raw_exec` tasks of a confined job run as.

import { readFileSync } from 'node:fs';
import type { Job, TaskGroup } from '@serai/api';
import { AppError } from '#base';
import { confinedGid, isDeviceCapability } from '#model';
import type { UserIdentity } from '#supervisor';

/** The IDs for a host that is itself a container with 65,536 of them. */
const containerUids = { first: 33_000, count: 27_000 };

/** Returns the user and group ID of a group's `raw_exec` tasks, or undefined if it has none or they are not confined. */
export function confinedId({ ConfinedAs: uid }: Job, { Tasks }: TaskGroup): number | undefined {
  if (!uid || process.getuid?.() !== 0 || !Tasks?.some(({ Driver }) => Driver === 'raw_exec'))
    return undefined;
  const isMapped = readFileSync('/proc/self/uid_map', 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.trim().split(/\s+/).map(Number))
    .some(([first = 0, , count = 0]) => uid >= first && uid < first + count);
  return isMapped ? uid : containerUids.first + (uid % containerUids.count);
}

/** Returns the account with an ID from `confinedId`. */
export const confinedAccount = (id: number, home: string): UserIdentity => ({
  name: `serai-${id}`,
  uid: id,
  gid: id,
  groups: [id, confinedGid],
  home,
  isConfined: true,
});

/**
 * Removes the capability to create device files from a confined job's container. A `raw_exec` task could open one in a
 * directory that they share, and read the host's disk.
 */
export function withoutDeviceFiles(job: Job, config: unknown): unknown {
  const { cap_add: added, cap_drop: dropped } = (config ?? {}) as Partial<
    Record<'cap_add' | 'cap_drop', readonly string[]>
  >;
  if (!job.ConfinedAs || !added || !dropped) return config;
  const cap_add = added.filter((name) => !isDeviceCapability(name));
  return { ...(config as object), cap_add, cap_drop: [...dropped, 'mknod'] };
}

/** Returns a host account that a namespace allows, confined like the account `id`. @throws AppError `denied` for root */
export function confinedHostAccount(id: number, account: UserIdentity): UserIdentity {
  if (account.uid === 0 || account.gid === 0)
    throw new AppError(
      'denied',
      `a confined task can't run as "${account.name}", which is root or in its group on this node`,
    );
  // A supplementary group such as docker or disk would amount to root.
  return { ...account, groups: [account.gid, id, confinedGid], isConfined: true };
}
