// SPDX-License-Identifier: MPL-2.0
// Resolves the owner of a container's artifacts. They are downloaded before the image is pulled, so its users are unknown.

import type { SafeOwner } from '#base';
import { lookUpIdentity } from '#supervisor';

const idOf = (text: string): number | undefined => (/^\d{1,9}$/.test(text) ? Number(text) : undefined);

/**
 * Returns the IDs for a container's `user`, which is `user[:gid]`. A name is looked up on the node, as in Nomad.
 * Returns undefined if the node does not know the user, or the group is a name.
 */
export async function containerOwner(user: string): Promise<SafeOwner | undefined> {
  const [name = '', group] = user.split(':');
  const uid = idOf(name);
  const account = uid === undefined ? await lookUpIdentity(name).catch(() => undefined) : { uid, gid: 0 };
  const gid = group === undefined ? account?.gid : idOf(group);
  return account && gid !== undefined ? { uid: account.uid, gid } : undefined;
}
