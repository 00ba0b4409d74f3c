// SPDX-License-Identifier: MPL-2.0
// Finds out whether the sockets that listen on a port of the host belong to certain tasks. A job can name any static port,
// even that of sshd, so only this shows that the port leads to it.

import { readdir, readlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { networkHost } from '../network-host.ts';
import { readListenerInodes } from '../node-listeners.ts';

/** Maximum number of tasks' file descriptors that are searched for a listening socket. Beyond it, the socket counts as another's. */
const maxDescriptors = 20_000;

const namesIn = (path: string, recursive = false): Promise<string[]> =>
  readdir(path, { recursive }).catch(() => []);

async function* descriptorsOf(cgroups: readonly string[]): AsyncGenerator<string> {
  for (const cgroup of cgroups) {
    const lists = (await namesIn(cgroup, true)).filter((name) => basename(name) === 'cgroup.procs');
    const texts = await Promise.all(lists.map((name) => networkHost.read(join(cgroup, name))));
    for (const pid of texts.join('\n').match(/\d+/g) ?? [])
      for (const fd of await namesIn(`/proc/${pid}/fd`)) yield `/proc/${pid}/fd/${fd}`;
  }
}

/**
 * Returns for each of `ports`, such as `5432/tcp`, whether processes in the cgroups hold all its listeners, on whichever
 * address. It omits a port on which nothing listens.
 */
export async function listenersHeld(
  ports: readonly string[],
  cgroups: readonly string[],
): Promise<Map<string, boolean>> {
  const sockets = (await readListenerInodes(networkHost)).filter(({ name }) => ports.includes(name));
  const unseen = new Map(sockets.map(({ inode, name }) => [`socket:[${inode}]`, name]));
  let count = 0;
  for await (const path of descriptorsOf(unseen.size > 0 ? cgroups : [])) {
    unseen.delete(await readlink(path).catch(() => ''));
    if (unseen.size === 0 || ++count >= maxDescriptors) break;
  }
  const others = new Set(unseen.values());
  return new Map(sockets.map(({ name }) => [name, !others.has(name)]));
}
