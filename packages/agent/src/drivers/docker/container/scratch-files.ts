// SPDX-License-Identifier: MPL-2.0
// Copies what a running container has mounted. A read-only mount would not do, since it still leads to the sockets in it.
// The container can change its files meanwhile, so each is opened once, and no link is followed.

import { constants } from 'node:fs';
import {
  chmod,
  chown,
  copyFile,
  type FileHandle,
  mkdir,
  open,
  opendir,
  readlink,
  symlink,
} from 'node:fs/promises';
import { join } from 'node:path';
import { AppError } from '#base';

/** Linux's `O_PATH`, with which opening a device or a pipe has no effect. */
const pathOnly = 0o10000000;

interface Copying {
  /** A directory whose contents are left out. */
  readonly skipped: string;
  readonly requireSpace: (bytes: number) => Promise<void>;
}

/** Copies a mount's source, whose path must have no links. */
export async function copyMount(source: string, to: string, copying: Copying): Promise<void> {
  await using handle = await open(source, pathOnly);
  const opened = `/proc/self/fd/${handle.fd}`;
  if ((await readlink(opened)) !== source)
    throw new AppError('denied', `${source} leads through a symbolic link, so it is not copied`);

  await copyOpened(handle, to, copying);
}

async function copyOpened(handle: FileHandle, to: string, copying: Copying): Promise<void> {
  const from = `/proc/self/fd/${handle.fd}`;
  const stats = await handle.stat();
  await copying.requireSpace(stats.size);

  if (stats.isDirectory()) {
    await mkdir(to);
    if ((await readlink(from)) !== copying.skipped) await copyEntries(from, to, copying);
  } else if (stats.isFile()) await copyFile(from, to);
  else return;

  await chown(to, stats.uid, stats.gid);
  await chmod(to, stats.mode);
}

async function copyEntries(from: string, to: string, copying: Copying): Promise<void> {
  // A name that is listed twice must not be written through the link that it was at first.
  const seen = new Set<string>();
  for await (const { name } of await opendir(from)) {
    if (seen.has(name)) continue;
    seen.add(name);

    await using handle = await open(join(from, name), pathOnly | constants.O_NOFOLLOW).catch(unlessGone);
    if (!handle) continue;
    await copyOpened(handle, join(to, name), copying);
    if ((await handle.stat()).isSymbolicLink())
      await symlink(await readlink(join(from, name)), join(to, name));
  }
}

function unlessGone(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}
