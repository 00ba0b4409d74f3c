// SPDX-License-Identifier: MPL-2.0
// Finds files that were deleted but still occupy the disk, because a process has them open or mapped.

import { constants } from 'node:fs';
import { lstat, opendir, readlink, stat } from 'node:fs/promises';

/**
 * Maximum number of file descriptors and memory mappings of one allocation that are checked for deleted files. Further
 * ones are not counted.
 */
const maxOpenFiles = 200_000;

/**
 * Returns the bytes and inodes still occupied by deleted files that these processes have open or mapped, on the file
 * system with this device number.
 */
export async function deletedFileUsage(
  pids: readonly number[],
  { device, signal }: { readonly device: number; readonly signal: AbortSignal },
): Promise<{ bytes: number; inodes: number }> {
  const bytesByInode = new Map<number, number>();
  let left = maxOpenFiles;
  for await (const link of linksOf(pids)) {
    signal.throwIfAborted();
    if (left-- <= 0) break;
    try {
      if (!(await readlink(link)).endsWith(' (deleted)')) continue;
      const file = await stat(link);
      if (file.nlink > 0 || file.dev !== device) continue;
      // Root's files that are only read are the host's, such as libraries that an upgrade has replaced.
      if (file.uid === 0 && ((await lstat(link)).mode & constants.S_IWUSR) === 0) continue;
      bytesByInode.set(file.ino, file.blocks * 512);
    } catch {
      // The file was closed in the meantime.
    }
  }
  return { bytes: bytesByInode.values().reduce((sum, bytes) => sum + bytes, 0), inodes: bytesByInode.size };
}

async function* linksOf(pids: readonly number[]): AsyncGenerator<string> {
  for (const kind of ['fd', 'map_files']) {
    for (const pid of pids) {
      const directory = `/proc/${pid}/${kind}`;
      try {
        for await (const { name } of await opendir(directory)) yield `${directory}/${name}`;
      } catch {
        // The process has exited, or the agent may not inspect it.
      }
    }
  }
}
