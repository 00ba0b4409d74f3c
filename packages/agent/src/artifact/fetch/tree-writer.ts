// SPDX-License-Identifier: MPL-2.0
// Writes untrusted entries below a directory. Permissions are kept, except setuid, setgid and sticky; owners are not.

import { link, lstat, mkdir, open, realpath, rm, symlink } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { AppError, type SparseMap } from '#base';
import type { DownloadBudget } from './budget.ts';
import { safeEntryPath, symlinkStaysInside } from './links.ts';

/** A file, directory or link in a tar or zip archive. */
export interface ArchiveEntry {
  readonly name: string;
  /** `special`: a device or FIFO, which is skipped. */
  readonly kind: 'file' | 'directory' | 'symlink' | 'hardlink' | 'special';
  readonly mode: number;
  readonly modified: Date | undefined;
  /** The target of a link. */
  readonly target: string;
  readonly content: AsyncIterable<Uint8Array>;
  readonly sparse?: SparseMap | undefined;
}

/** Extracts archive entries below a root directory, which must start empty and have no other writer. */
export class TreeWriter {
  readonly #root: string;
  readonly #budget: DownloadBudget;
  #impliedDirectories = 0;

  constructor(root: string, budget: DownloadBudget) {
    this.#root = root;
    this.#budget = budget;
  }

  /** @throws AppError `invalid` for an entry that leaves the root or exceeds the budget. */
  async add(entry: ArchiveEntry): Promise<void> {
    this.#budget.add('files', 1);
    const name = safeEntryPath(entry.name);
    if (entry.kind === 'special' || (entry.kind === 'directory' && name === '')) return;
    const path = await this.prepare(name);
    if (entry.kind === 'directory') {
      await mkdir(path, { recursive: true, mode: (entry.mode & 0o777) | 0o700 });
      return;
    }
    // Of two entries with one name, the later one wins.
    await rm(path, { force: true });
    if (entry.kind === 'file') return await this.#writeFile(path, entry);
    if (entry.kind === 'symlink') {
      // Judged from where the link really is: its name may go through an earlier link.
      if (!symlinkStaysInside(relative(await realpath(this.#root), path), entry.target))
        throw leadsOut(name, entry.target);
      return await symlink(entry.target, path);
    }
    if (entry.target.split('/').includes('..')) throw leadsOut(name, entry.target);
    const original = join(this.#root, safeEntryPath(entry.target));
    const found = await lstat(original).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw error;
    });
    // A hard link to a symbolic link would resolve from another directory.
    if (!found?.isFile())
      throw new AppError(
        'invalid',
        `the archive has a hard link ${JSON.stringify(name)} to ${JSON.stringify(entry.target)}, which is not a regular file earlier in the archive`,
      );
    await link(original, path);
  }

  /** Creates the parent directories of a name from `safeEntryPath`, and returns its path with their links resolved. */
  async prepare(name: string): Promise<string> {
    if (name === '') throw new AppError('invalid', 'the archive has a file without a name');
    const parent = await realpath(join(this.#root, dirname(name))).catch(
      async (error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT' || dirname(name) === '.') throw error;
        // Counted apart from the entries, because many archives list no directories.
        this.#budget.check('files', ++this.#impliedDirectories);
        const made = await this.prepare(dirname(name));
        await mkdir(made);
        return made;
      },
    );
    return join(parent, basename(name));
  }

  async #writeFile(path: string, { content, mode, modified, sparse }: ArchiveEntry): Promise<void> {
    // Holes count too: the task, or a copy, can fill them.
    if (sparse) this.#budget.add('unpackedBytes', sparse.sizeBytes);
    await using file = await open(path, 'wx', mode & 0o777);
    const regions = (sparse?.regions ?? [{ offset: 0, length: Number.POSITIVE_INFINITY }]).values();
    let position = 0;
    let end = 0;
    for await (const chunk of content) {
      if (!sparse) this.#budget.add('unpackedBytes', chunk.length);
      for (let done = 0; done < chunk.length; ) {
        if (position === end) {
          const { value: region } = regions.next();
          if (!region) throw new Error('a sparse file has more data than its map');
          [position, end] = [region.offset, region.offset + region.length];
        }
        const { bytesWritten } = await file.write(
          chunk,
          done,
          Math.min(chunk.length - done, end - position),
          position,
        );
        done += bytesWritten;
        position += bytesWritten;
      }
    }
    if (sparse) await file.truncate(sparse.sizeBytes);
    if (modified) await file.utimes(modified, modified);
  }
}

function leadsOut(path: string, target: string): AppError {
  return new AppError(
    'invalid',
    `the archive has a link ${JSON.stringify(path)} to ${JSON.stringify(target)}, which points outside it`,
  );
}
