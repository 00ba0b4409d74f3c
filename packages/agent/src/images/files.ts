// SPDX-License-Identifier: MPL-2.0
// Packs local files and directories as the layer of a pushed image, and unpacks that layer on a node. The same content
// gives the same layer, whatever its times, so unchanged files replace no allocation. Only commands read local
// files, and they do so synchronously: for small files, the thread pool costs several times as much as the reading.

import {
  closeSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  type Stats,
  statSync,
} from 'node:fs';
import { stat } from 'node:fs/promises';
import { isAbsolute, join, posix } from 'node:path';
import {
  AppError,
  endOfTurn,
  localPlatform,
  readTar,
  type SafeDir,
  type SafeOwner,
  splitSafePath,
  type TarEntry,
  tarEnd,
  tarHeader,
  tarPadding,
} from '#base';

/** Maximum size in bytes of the files of one push, as an uncompressed tar archive. Larger ones are rejected. */
export const maxPushedFilesBytes = 256 * 1024 * 1024;
/** Maximum number of files, directories and links in one push. More are rejected. */
export const maxPushedFiles = 20_000;

/** A local file or directory to push. */
export interface PushedPath {
  /** Its path on this machine. If that is a symbolic link, it is followed. */
  readonly source: string;
  /** Its path below the artifact's destination, with `/` as separator. With '', a directory's content goes there. */
  readonly target: string;
  /** The paths on this machine that are left out. */
  readonly omitted?: readonly string[];
  /** Whether an entry is left out with all below it, given its path in the archive. */
  readonly isOmitted?: (path: string, isDirectory: boolean) => boolean;
  /** The files on this machine that are pushed without their content. */
  readonly emptied?: readonly string[];
}

/** An entry of the archive of pushed files, with its path on this machine. */
export interface PackedEntry extends TarEntry {
  readonly source: string;
  /** Its owner and mode on this machine. Undefined for a directory that only leads to a pushed path. */
  readonly local?: Pick<TarEntry, 'uid' | 'gid' | 'mode'>;
  /** Its modification time on this machine, which is not packed. */
  readonly editedMs?: number;
  /** The content of a file that is not on this machine. */
  readonly bytes?: Buffer;
}

/** Receives why an entry can't be pushed. If it returns, the entry is left out. */
type OnUnusable = (problem: string) => void;

const reject: OnUnusable = (problem) => {
  throw new AppError('invalid', problem);
};

const blank = { source: '', sizeBytes: 0, uid: 0, gid: 0, modifiedMs: 0, target: '' };

/** Counts the entries and bytes of an archive of pushed files against their limits. */
class Budget {
  #entries = 0;
  #bytes = 0;

  /** @throws AppError `invalid` */
  take({ entries = 0, bytes = 0 }: { readonly entries?: number; readonly bytes?: number }): void {
    this.#entries += entries;
    this.#bytes += bytes;
    if (this.#entries <= maxPushedFiles && this.#bytes <= maxPushedFilesBytes) return;
    throw new AppError(
      'invalid',
      `pushed files may have ${maxPushedFiles} entries and ${maxPushedFilesBytes / 2 ** 20} MiB: put more into an image or a volume`,
    );
  }
}

/** Keeps only whether a file is executable and whether it is private, so that the umask makes no difference. */
function packedMode(stats: Stats): number {
  // Any file may be a script.
  if (!localPlatform.hasFileModes) return 0o755;
  const mode = stats.isDirectory() || stats.mode & 0o100 ? 0o755 : 0o644;
  return stats.mode & 0o004 ? mode : mode & 0o700;
}

/** Yields an entry and everything below it. `depth` counts the directories between it and the pushed path. */
function* walk(pushed: PushedPath, depth: number, onUnusable: OnUnusable): Generator<PackedEntry> {
  const { source, target: path, omitted, emptied } = pushed;
  if (omitted?.includes(source)) return;
  const stats = depth === 0 ? statSync(source) : lstatSync(source);
  if (pushed.isOmitted?.(path, stats.isDirectory())) return;
  const local = { uid: stats.uid, gid: stats.gid, mode: stats.mode & 0o777 };
  const entry = { ...blank, source, path, local, editedMs: stats.mtimeMs, mode: packedMode(stats) };
  if (stats.isDirectory()) {
    if (path !== '') yield { ...entry, kind: 'directory' };
    for (const name of readdirSync(source).sort())
      yield* walk(
        { ...pushed, source: join(source, name), target: posix.join(path, name) },
        depth + 1,
        onUnusable,
      );
  } else if (path === '') throw new AppError('invalid', `${source} is not a directory`);
  else if (emptied?.includes(source)) yield { ...entry, kind: 'file' };
  else if (stats.isFile()) yield { ...entry, kind: 'file', sizeBytes: stats.size };
  else if (stats.isSymbolicLink()) {
    const given = readlinkSync(source);
    const target = posix.normalize(localPlatform.withSlashes(given));
    if (isAbsolute(given) || target.split('/').lastIndexOf('..') + 1 >= depth)
      onUnusable(`${source} links to ${given}, outside the pushed directory`);
    else yield { ...entry, kind: 'symlink', mode: 0o777, target };
  } else (depth === 0 ? reject : onUnusable)(`${source} is not a file, directory or symbolic link`);
}

/** Lists what these paths contain. @throws AppError `invalid` if it is too much, or can't be used on a node */
export async function listFiles(
  paths: readonly PushedPath[],
  onUnusable = reject,
): Promise<readonly PackedEntry[]> {
  const entries = new Map<string, PackedEntry>();
  const budget = new Budget();
  budget.take({ bytes: tarEnd.length });
  const add = (entry: PackedEntry): void => {
    const { path, sizeBytes } = entry;
    if (entries.has(path))
      throw new AppError('invalid', `two files would be pushed as ${JSON.stringify(path)}`);
    budget.take({ entries: 1, bytes: tarHeader(entry).length + sizeBytes + tarPadding(sizeBytes).length });
    entries.set(path, entry);
  };
  for (const each of paths)
    for (const entry of walk({ ...each, target: splitSafePath(each.target).join('/') }, 0, onUnusable))
      add(entry);
  for (const names of paths.map(({ target }) => splitSafePath(target)))
    for (let length = 1; length < names.length; length++) {
      const path = names.slice(0, length).join('/');
      if (entries.get(path)?.kind !== 'directory') add({ ...blank, path, kind: 'directory', mode: 0o755 });
    }
  return [...entries.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
}

const changedError = ({ source }: PackedEntry): AppError =>
  new AppError('conflict', `${source} changed during the push: stop the program that writes to it`);

/** @throws AppError `conflict` if a file has been written to or deleted since it was listed */
export async function checkUnchanged(entries: readonly PackedEntry[]): Promise<void> {
  for (const entry of entries.filter(({ kind, bytes }) => kind === 'file' && !bytes))
    if ((await stat(entry.source).catch(() => undefined))?.mtimeMs !== entry.editedMs)
      throw changedError(entry);
}

/** Size in bytes from which a piece of an archive is passed on. Compression has a fixed cost for each piece. */
const pieceBytes = 256 * 1024;

function* contentOf(entry: PackedEntry): Generator<Buffer> {
  const file = openSync(entry.source, 'r');
  try {
    for (let left = entry.sizeBytes; ; ) {
      // One more byte shows that the file has grown.
      const piece = Buffer.allocUnsafe(Math.min(left + 1, pieceBytes));
      const count = readSync(file, piece);
      if (count === 0 && left === 0) return;
      if (count === 0 || count > left) throw changedError(entry);
      left -= count;
      yield piece.subarray(0, count);
    }
  } finally {
    closeSync(file);
  }
}

function* archiveParts(entries: readonly PackedEntry[]): Generator<Buffer> {
  for (const entry of entries) {
    yield tarHeader(entry);
    if (entry.kind !== 'file' || entry.sizeBytes === 0) continue;
    yield* entry.bytes ? [entry.bytes] : contentOf(entry);
    yield tarPadding(entry.sizeBytes);
  }
}

/** Yields the tar archive of listed files. */
export async function* packFiles(entries: readonly PackedEntry[]): AsyncGenerator<Buffer> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for (const part of archiveParts(entries)) {
    parts.push(part);
    bytes += part.length;
    if (bytes < pieceBytes) continue;
    yield Buffer.concat(parts.splice(0));
    bytes = 0;
    // Lets signals and progress through.
    await endOfTurn();
  }
  yield Buffer.concat([...parts, tarEnd]);
}

/**
 * Unpacks the tar archive of pushed files into an empty directory. The archive is not trusted: it can't write outside,
 * and sets no special mode bits. The caller checks where its links lead. Without `owner`, the archive's apply.
 */
export async function unpackFiles(
  archive: AsyncIterable<Buffer>,
  { into: root, owner }: { readonly into: SafeDir; readonly owner: SafeOwner | undefined },
): Promise<void> {
  await using into = root.holding();
  const budget = new Budget();
  const counted = async function* (): AsyncGenerator<Buffer> {
    for await (const piece of archive) {
      budget.take({ bytes: piece.length });
      yield piece;
    }
  };
  for await (const { path, kind, mode, uid, gid, target, content } of readTar(counted())) {
    budget.take({ entries: 1 });
    const owned = owner || process.getuid?.() === 0 ? { owner: owner ?? { uid, gid } } : {};
    if (kind === 'directory') await into.mkdir(path, { mode: (mode & 0o777) | 0o700, ...owned });
    else if (kind === 'symlink') await into.symlink(target, path);
    else {
      await using file = await into.openWrite(path, { how: 'exclusive', mode: mode & 0o777, ...owned });
      for await (const piece of content) await file.writeFile(piece);
    }
  }
}
