// SPDX-License-Identifier: MPL-2.0
// The side of `compose cp` and `backup cp` on this machine: packs and unpacks their tar archives.

import { chmod, lchown, link, lstat, mkdir, readdir, readlink, rm, symlink, utimes } from 'node:fs/promises';
import { join, posix, sep } from 'node:path';
import { AppError, type ForeignTarItem, type TarItem, writeFileAtomic } from '#base';
import { type PackedEntry, packFiles } from '#images';

/** Maximum number of files, directories and links in one `compose cp` or `backup cp`. With more, it fails. */
const maxCopiedEntries = 1_000_000;

const tooMany = (): AppError =>
  new AppError('limit', `a copy may have ${maxCopiedEntries} files and directories`);

/** Returns the archive of a local path, in which that is called `name`. With `.`, it has only a directory's content. */
export async function packLocalPath(
  root: string,
  name: string,
  keepsOwners: boolean,
): Promise<AsyncGenerator<Buffer>> {
  const entries: PackedEntry[] = [];
  const add = async (source: string, path: string): Promise<void> => {
    if (entries.length >= maxCopiedEntries) throw tooMany();
    const stats = await lstat(source);
    const { uid, gid } = keepsOwners ? stats : { uid: 0, gid: 0 };
    const entry = {
      source,
      path,
      uid,
      gid,
      mode: stats.mode & 0o7777,
      modifiedMs: stats.mtimeMs,
      sizeBytes: 0,
      target: '',
    };
    if (stats.isFile()) entries.push({ ...entry, kind: 'file', sizeBytes: stats.size });
    else if (stats.isSymbolicLink())
      entries.push({ ...entry, kind: 'symlink', target: await readlink(source) });
    else if (!stats.isDirectory())
      throw new AppError('invalid', `${source} is not a file, directory or symbolic link`);
    else {
      if (path !== '.') entries.push({ ...entry, kind: 'directory' });
      for (const child of await readdir(source)) await add(join(source, child), posix.join(path, child));
    }
  };
  await add(root, name);
  return packFiles(entries);
}

interface Unpacking {
  /** Returns the local path of the archive's first entry, which contains all others. */
  readonly rootFor: (isDirectory: boolean) => Promise<string>;
  readonly keepsOwners: boolean;
}

/** Unpacks a remote archive. It is not trusted: an entry can only go into a directory that it has listed. */
export async function unpackLocally(
  archive: AsyncIterable<TarItem | ForeignTarItem>,
  { rootFor, keepsOwners }: Unpacking,
): Promise<void> {
  const written = new Map<string, { readonly path: string; readonly kind: ForeignTarItem['kind'] }>();
  const keysByInode = new Map<bigint, string>();
  const keyOf = (path: string): string => posix.normalize(path).replace(/\/$/, '');
  const pathOf = (key: string, kind: ForeignTarItem['kind'], name = ''): string => {
    const found = written.get(key);
    const isPlain = name !== '..' && name !== '.' && !name.includes(sep);
    if (found?.kind === kind && isPlain) return join(found.path, name);
    throw new AppError('invalid', 'the archive has a file from outside the copied path');
  };
  for await (const item of archive) {
    if (written.size >= maxCopiedEntries) throw tooMany();
    const { kind, mode, target } = item;
    if (kind === 'special' || ('sparse' in item && item.sparse))
      throw new AppError('invalid', `${JSON.stringify(item.path)} is not a file, directory or link`);
    const key = keyOf(item.path);
    const path =
      written.size === 0
        ? await rootFor(kind === 'directory')
        : pathOf(posix.dirname(key), 'directory', posix.basename(key));
    const existing = await lstat(path, { bigint: true }).catch(() => undefined);
    const namesake = existing?.ino && keysByInode.get(existing.ino);
    if (namesake && !written.has(key))
      throw new AppError(
        'conflict',
        `${JSON.stringify(key)} and ${JSON.stringify(namesake)} are one name on this file system: copy them separately`,
      );

    const isKept = kind === 'directory' && existing?.isDirectory();
    written.set(key, { path, kind });
    if (isKept) continue;
    // This removes a link instead of following it, and fails for a directory.
    if (kind !== 'file') await rm(path, { force: true });
    if (kind === 'directory') await mkdir(path, { mode: (mode & 0o777) | 0o700 });
    else if (kind === 'symlink') await symlink(target, path);
    else if (kind === 'hardlink') await link(pathOf(keyOf(target), 'file'), path);
    else await writeEntry(path, item);
    if (kind === 'file') keysByInode.set((await lstat(path, { bigint: true })).ino, key);
    if (keepsOwners && process.getuid?.() === 0) await lchown(path, item.uid, item.gid);
  }
}

/** Replaces a file only once all of it has arrived. */
async function writeEntry(path: string, { content, mode, modifiedMs }: Omit<TarItem, 'kind'>): Promise<void> {
  await writeFileAtomic(path, content, { durable: false });
  await chmod(path, mode & 0o777);
  await utimes(path, modifiedMs / 1000, modifiedMs / 1000);
}
