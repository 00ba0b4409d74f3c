// SPDX-License-Identifier: MPL-2.0
// Copies a path to or from a container by the rules of "docker cp". The container's own tar does its side, so that no
// process of the node follows paths that a tenant controls.

import { once } from 'node:events';
import { lstat, realpath, stat } from 'node:fs/promises';
import { basename, join, posix, resolve } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { AppError, readForeignTar, readTar } from '#base';
import { packLocalPath, unpackLocally } from './local-archive.ts';

type Sink = (chunk: string | Uint8Array) => Promise<void>;

/** One copy between this machine and a container. */
interface Copy {
  /** Runs a command in the container, and returns its exit code. */
  readonly exec: (
    words: readonly string[],
    streams?: { readonly input?: Readable; readonly write?: Sink },
  ) => Promise<number>;
  readonly cwd: string;
  readonly from: string;
  readonly to: string;
  readonly keepsOwners: boolean;
  readonly followsLink: boolean;
}

type Paths = Pick<Copy, 'cwd' | 'from' | 'to'>;

/** Whether a path means the content of a directory. */
const isContent = (path: string): boolean => /(^|[/\\])\.$|^\/$/.test(path);

function check(code: number): void {
  if (code === 126 || code === 127)
    throw new AppError('unsupported', 'the copy needs "sh" and "tar" in the image');
  if (code !== 0)
    throw new AppError('unavailable', `the copy has failed in the container, with exit code ${code}`);
}

/** Throws unless a destination that is no directory can become the copy. */
function checkNewName(
  to: string,
  { exists, isDirectory }: { readonly exists: boolean; readonly isDirectory: boolean },
): void {
  if (isDirectory && exists) throw new AppError('invalid', `cannot copy a directory to the file ${to}`);
  if (!isDirectory && /[/\\]\.?$/.test(to)) throw new AppError('not-found', `there is no directory ${to}`);
}

/** The exit codes with which the container says what a path is, if it exists. */
const found = { directory: 10, other: 11 } as const;

/** Copies a local path, or else the tar archive in `archive`, into a container. */
export async function copyIntoContainer(copy: Copy, archive?: Readable): Promise<void> {
  const { exec, cwd, from, to, keepsOwners, followsLink } = copy;
  const target = posix.resolve('/', to);
  const unpack = (input: Readable, into: string): Promise<number> =>
    exec(['tar', '-xf', '-', '-C', into], { input });
  if (archive) return check(await unpack(archive, target));
  const given = resolve(cwd, from);
  const source = followsLink || isContent(from) ? await realpath(given) : given;
  const isDirectory = (await lstat(source)).isDirectory();
  const script = `if [ -d "$0" ]; then exit ${found.directory}; elif [ -e "$0" ]; then exit ${found.other}; fi`;
  const code = await exec(['sh', '-c', script, target]);
  const goesInside = code === found.directory;
  if (!goesInside && code !== found.other) check(code);
  if (!goesInside) checkNewName(to, { exists: code === found.other, isDirectory });
  const name = !goesInside ? posix.basename(target) : isContent(from) ? '.' : basename(given);
  const input = Readable.from(await packLocalPath(source, name, keepsOwners), { objectMode: false });
  const result = await unpack(input, goesInside ? target : posix.dirname(target));
  if (input.errored) throw input.errored;
  check(result);
}

/** Returns the local path that a remote file or directory gets. */
async function localRoot({ cwd, from, to }: Paths, isDirectory: boolean): Promise<string> {
  const target = await realpath(resolve(cwd, to)).catch(() => resolve(cwd, to));
  const stats = await stat(target).catch(() => undefined);
  if (stats?.isDirectory())
    return isContent(from) ? target : join(target, posix.basename(posix.resolve('/', from)));
  if (stats && !stats.isFile()) throw new AppError('invalid', `${to} is neither a file nor a directory`);
  checkNewName(to, { exists: stats !== undefined, isDirectory });
  return target;
}

/** Unpacks the archive of a path in a backup. @throws AppError if it lacks its end marker */
export async function copyFromBackup(paths: Paths, archive: AsyncIterable<Uint8Array>): Promise<void> {
  const { cwd, to } = paths;
  // An earlier copy may have put the link there.
  const stats = await lstat(resolve(cwd, to)).catch(() => undefined);
  if (stats?.isSymbolicLink() && !/(^|[/\\])\.?$/.test(to))
    throw new AppError(
      'invalid',
      `${to} is a symbolic link: remove it, or write ${to}/ if you mean its directory`,
    );

  const rootFor = (isDirectory: boolean): Promise<string> => localRoot(paths, isDirectory);
  await unpackLocally(readTar(archive), { rootFor, keepsOwners: false });
}

/** Copies a path of a container to a local one, or else as a tar archive to `sink`. */
export async function copyFromContainer(copy: Copy, sink?: Sink): Promise<void> {
  const { exec, from, keepsOwners, followsLink } = copy;
  const source = posix.resolve('/', from);
  const path = isContent(from) ? '"$0/."' : followsLink ? '$(readlink -f "$0")' : '"$0"';
  const words = ['sh', '-c', `p=${path} && cd "\${p%/*}/" && exec tar -cf - -- "\${p##*/}"`, source];
  if (sink) return check(await exec(words, { write: sink }));
  const rootFor = (isDirectory: boolean): Promise<string> => localRoot(copy, isDirectory);
  const archive = new PassThrough();
  const unpacked = unpackLocally(readForeignTar(archive), { rootFor, keepsOwners });
  let failure: unknown;
  const failed = unpacked.catch((error: unknown) => {
    failure = error;
  });
  const write: Sink = async (chunk) => {
    if (!archive.write(chunk) && !archive.destroyed) await once(archive, 'drain').catch(() => {});
    if (archive.destroyed) throw await failed.then(() => failure);
  };
  const code = await exec(words, { write }).finally(() => archive.end());
  if (failure === undefined) check(code);
  await unpacked;
}
