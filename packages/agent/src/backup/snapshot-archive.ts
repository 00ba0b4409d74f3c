// SPDX-License-Identifier: MPL-2.0
// Reads one path of a snapshot as a tar archive. restic resolves the path inside the repository, so it reaches no file
// of this machine.

import { posix } from 'node:path';
import { decode, float, type Static, str, struct } from '@serai/api';
import { AppError, type TarEntry, tarEnd, tarHeader, tarPadding } from '#base';
import { type Command, volumeName } from './command.ts';

/** The name of the only file in the snapshot of a dump. */
export const dumpName = 'dump';

/** A file or directory of a volume's snapshot. */
export interface SnapshotPath {
  readonly id: string;
  readonly isDump: boolean;
  /** Relative to the volume's root. */
  readonly path: string;
}

type RunRestic = (args: readonly string[], how: Pick<Command, 'onLine' | 'onOutput'>) => Promise<void>;

const Listed = struct('Listed', {
  path: str,
  type: str,
  size: float,
  mode: float,
  uid: float,
  gid: float,
  mtime: str,
});

/** Passes an archive whose first entry is the path itself to `send`. It gets its end marker only if it is complete. */
export async function packSnapshotPath(
  restic: RunRestic,
  wanted: SnapshotPath,
  send: (chunk: Buffer) => Promise<void>,
): Promise<void> {
  const entry = await findEntry(restic, wanted);
  await send(tarHeader(entry));

  // restic prints a file as it is, and a directory's content as an archive, which it ends even after an error.
  const withheldBytes = entry.kind === 'directory' ? tarEnd.length : 0;
  let withheld = Buffer.alloc(0);
  const onOutput = async (chunk: Buffer): Promise<void> => {
    const bytes = Buffer.concat([withheld, chunk]);
    const end = Math.max(0, bytes.length - withheldBytes);
    withheld = bytes.subarray(end);
    await send(bytes.subarray(0, end));
  };
  await restic(['dump', '--no-lock', '--quiet', wanted.id, `/${entry.path}`], { onOutput });

  await send(Buffer.concat([tarPadding(entry.sizeBytes), tarEnd]));
}

async function findEntry(restic: RunRestic, { id, isDump, path }: SnapshotPath): Promise<TarEntry> {
  const quoted = JSON.stringify(path);
  const full = posix.resolve('/', isDump ? '' : volumeName, `.${posix.resolve('/', path)}`);
  if (path.includes('\0')) throw new AppError('invalid', `${quoted} is not a path`);
  if (isDump && full !== `/${dumpName}`)
    throw new AppError('not-found', `backup ${id} is a dump, so its only file is "${dumpName}"`);

  let found: Static<typeof Listed> | undefined;
  const onLine = (line: string): void => {
    if (found || !line.startsWith('{')) return;
    const listed = decode(Listed, JSON.parse(line));
    if (listed.path === full) found = listed;
  };
  // The recursion fails on a damaged subdirectory, at which the dump of restic 0.14 would stop without an error.
  await restic(['ls', '--no-lock', '--json', '--recursive', id, full], { onLine });
  if (!found)
    throw new AppError(
      'not-found',
      `backup ${id} has no ${quoted}: give a path from the volume's root without symbolic links, or choose an earlier backup`,
    );

  const { type, size, mode, uid, gid, mtime } = found;
  if (type !== 'file' && type !== 'dir')
    throw new AppError('invalid', `${quoted} is a ${type} in backup ${id}: name a file or directory`);
  return {
    path: full.slice(1),
    kind: type === 'dir' ? 'directory' : 'file',
    sizeBytes: size,
    mode: mode & 0o777,
    uid,
    gid,
    modifiedMs: Date.parse(mtime),
    target: '',
  };
}
