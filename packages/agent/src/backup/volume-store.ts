// SPDX-License-Identifier: MPL-2.0
// Stages new contents for volumes, puts them in place, and keeps what they replace. A journal lets the next agent finish a
// replacement that was interrupted, so a volume ends up with all of its old or all of its new contents.

import { existsSync } from 'node:fs';
import {
  chmod,
  chown,
  lstat,
  mkdir,
  mkdtemp,
  opendir,
  readdir,
  readFile,
  readlink,
  rename,
  rm,
  stat,
  symlink,
} from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { bool, decode, type Static, str, struct } from '@serai/api';
import {
  AppError,
  type Clock,
  type FileSystemUsage,
  fileSystemUsage,
  type Logger,
  syncDirectory,
  writeFileAtomic,
} from '#base';
import { requireOneFileSystem, requireSuccess, syncFileSystem } from './command.ts';

/** The directory of a volume. */
interface VolumeDirectory {
  readonly path: string;
  /** False if the directory itself matters, because an operator or a plugin has set it up. Its files are then copied. */
  readonly canRename: boolean;
}

/** Gives `path` the contents of `from`, after moving its own to `kept` unless that is ''. It is done once `from` is gone. */
const Replacement = struct('Replacement', { path: str, canRename: bool, from: str, kept: str });
type Replacement = Static<typeof Replacement>;

/** The file in a staging directory that records how complete its contents are. */
export const stageRecordName = 'stage.json';
const journalName = 'replacement.json';
const stagePrefix = 'stage-';
/** Milliseconds after which the unused staging directory of a restore or move is deleted, in case no leader ever does it. */
const stageLifetimeMs = 7 * 86_400_000;
/** A replacement is never canceled halfway. */
const never = new AbortController().signal;

/** Returns where a store in a directory has its staged contents and its kept copies. */
export const storeDirectories = (directory: string): Readonly<Record<'staging' | 'kept', string>> => ({
  staging: join(directory, 'staging'),
  kept: join(directory, 'kept'),
});

/** Holds the staged contents and the kept copies of a node's volumes. */
export class VolumeStore {
  readonly #staging: string;
  readonly #kept: string;
  readonly #deps: { readonly clock: Clock; readonly log: Logger };

  /** `directory` should be on the file system of most volumes, so that their contents can be renamed. */
  constructor(directory: string, dependencies: { readonly clock: Clock; readonly log: Logger }) {
    ({ staging: this.#staging, kept: this.#kept } = storeDirectories(directory));
    this.#deps = dependencies;
  }

  /** Finishes the replacements that an earlier agent began, and deletes what it had staged without an ID. */
  async recover(): Promise<void> {
    for (const name of await readdir(this.#staging).catch(() => [])) {
      const work = join(this.#staging, name);
      try {
        await this.finishCommit(work);
        if (!name.startsWith(stagePrefix)) await this.remove(work);
      } catch (error) {
        this.#deps.log.error('failed to finish the restore of a volume', { directory: work, error });
      }
    }
    await this.expireStages();
  }

  /** Returns a staging directory that outlives the agent. Its new contents go in a directory directly below. */
  stageDirectory(id: string): string {
    if (!/^[0-9a-f-]{8,80}$/.test(id)) throw new AppError('invalid', 'invalid ID of a stage');
    return join(this.#staging, stagePrefix + id);
  }

  async expireStages(): Promise<void> {
    const { clock, log } = this.#deps;
    for (const name of await readdir(this.#staging).catch(() => [])) {
      const work = join(this.#staging, name);
      const found = await stat(work).catch(() => undefined);
      if (found && clock.nowMs() - found.mtimeMs > stageLifetimeMs && !this.isCommitting(work))
        await this.removeStage(work).catch((error: unknown) =>
          log.warn('failed to delete an unused stage', { directory: work, error }),
        );
    }
  }

  /** Deletes a staging directory. */
  async removeStage(work: string): Promise<void> {
    await removeStageRecord(work);
    await this.remove(work);
  }

  /** Whether a commit, which replaces a volume's contents with those of this staging directory, is unfinished. */
  isCommitting(work: string): boolean {
    return existsSync(join(work, journalName));
  }

  /** Finishes an interrupted commit of a staging directory's contents to their volume, if there is one. */
  async finishCommit(work: string): Promise<void> {
    if (!this.isCommitting(work)) return;
    const journal = await readFile(join(work, journalName), 'utf8');
    await this.#replace(work, decode(Replacement, JSON.parse(journal)));
  }

  /** Calls `use` with an empty directory for new contents, and deletes what is left of it afterward. */
  async withStaged<T>(use: (staged: string) => Promise<T>): Promise<T> {
    await mkdir(this.#staging, { recursive: true, mode: 0o700 });
    const work = await mkdtemp(join(this.#staging, 'volume-'));
    try {
      await mkdir(join(work, 'data'), { mode: 0o700 });
      return await use(join(work, 'data'));
    } finally {
      // A journal remains only if the old contents could not be put back. The next agent tries again.
      if (!this.isCommitting(work)) await this.remove(work);
    }
  }

  /** Measures the file system on which contents are staged. */
  async diskUsage(): Promise<FileSystemUsage> {
    await mkdir(this.#staging, { recursive: true, mode: 0o700 });
    return await fileSystemUsage(this.#staging);
  }

  /** Makes staged contents survive a power loss. */
  async sync(staged: string): Promise<void> {
    await syncFileSystem({ path: staged, signal: never, clock: this.#deps.clock });
  }

  /** Gives an empty staged directory the owner and mode of a volume's. */
  async copyOwnerAndMode(staged: string, path: string): Promise<void> {
    const found = await stat(path).catch(() => undefined);
    if (!found) return;
    await chown(staged, found.uid, found.gid);
    await chmod(staged, found.mode & 0o7777);
  }

  /** Stages a kept copy as a link, so that it outlives the staging directory. Its commit keeps no old files. */
  async stageKept(staged: string, copyId: string): Promise<void> {
    if (!this.findKept(copyId)) throw new AppError('not-found', 'the node does not have the data');
    await symlink(resolve(this.#keptPath(copyId)), staged);
  }

  /** Commits staged contents to a volume that nothing uses. Returns where its old files are, or '' if it had none. */
  async install(staged: string, volume: VolumeDirectory, copyId: string): Promise<string> {
    if (existsSync(volume.path)) await requireOneFileSystem(volume.path);
    const work = dirname(staged);
    const replacement = (await lstat(staged)).isSymbolicLink()
      ? { ...volume, from: await readlink(staged), kept: '' }
      : { ...volume, from: staged, kept: this.#keptPath(copyId) };
    await writeFileAtomic(join(work, journalName), JSON.stringify(replacement));
    await this.#replace(work, replacement);
    return this.findKept(copyId);
  }

  /** Keeps the files of a volume that is about to be deleted. Returns where they are, or '' if it had none. */
  async keep(path: string, copyId: string): Promise<string> {
    const kept = this.#keptPath(copyId);
    await this.withStaged((staged) => this.#setAside(dirname(staged), { path, canRename: true, kept }));
    await mkdir(path, { recursive: true });
    return this.findKept(copyId);
  }

  #keptPath(copyId: string): string {
    if (!/^[0-9a-f-]{8,36}$/.test(copyId)) throw new AppError('invalid', 'invalid ID of a kept copy');
    return join(this.#kept, copyId);
  }

  /** Returns where a kept copy is, or '' if there is none. */
  findKept(copyId: string): string {
    return existsSync(this.#keptPath(copyId)) ? this.#keptPath(copyId) : '';
  }

  async deleteKept(copyId: string): Promise<void> {
    await this.remove(this.#keptPath(copyId));
  }

  /** Carries out a replacement, or undoes it if the new contents can't be put in place, and then removes its journal. */
  async #replace(work: string, replacement: Replacement): Promise<void> {
    const journal = join(work, journalName);
    const { from, kept, path } = replacement;
    if (kept !== '' && existsSync(from))
      await this.#setAside(work, replacement).catch(async (error: unknown) => {
        await rm(journal);
        throw error;
      });

    try {
      if (existsSync(from)) await this.#putInPlace(work, replacement);
    } catch (error) {
      if (kept === '') throw error;
      const undo = { ...replacement, from: kept, kept: '' };
      if (!existsSync(from)) await removeStageRecord(work);
      await this.#empty(path);
      await writeFileAtomic(journal, JSON.stringify(undo));
      await this.#replace(work, undo);
      throw error;
    }
    await rm(journal);
  }

  /** Moves or copies a volume's files, if it has any, to `kept`. After a failure, the volume is unchanged. */
  async #setAside(work: string, { path, canRename, kept }: Omit<Replacement, 'from'>): Promise<void> {
    if (existsSync(kept) || !(await hasFiles(path))) return;
    await mkdir(this.#kept, { recursive: true, mode: 0o700 });
    if (!canRename || !(await tryRename(path, kept))) {
      const copy = join(work, 'aside');
      await this.remove(copy);
      await this.#copy(path, copy);
      await rename(copy, kept);
    }
    await syncDirectory(this.#kept);
  }

  /** Gives a volume the contents of `from`, by renaming if possible and otherwise by copying. */
  async #putInPlace(work: string, { path, canRename, from, kept }: Replacement): Promise<void> {
    if (kept === '') await this.#empty(path);
    await mkdir(dirname(path), { recursive: true });
    if (!canRename || !(await tryRename(from, path))) {
      await this.#empty(path);
      await this.#copy(from, path);
      // Deleting it takes many steps, and its remains must not pass for contents to install.
      await rename(from, join(await mkdtemp(join(work, 'done-')), 'data'));
    }
    for (const directory of [dirname(path), dirname(from)]) await syncDirectory(directory);
  }

  async #copy(from: string, to: string): Promise<void> {
    await mkdir(to, { recursive: true, mode: 0o700 });
    await this.#run(['cp', '--archive', '--reflink=auto', `${from}/.`, `${to}/`]);
    await this.sync(to);
  }

  async #empty(path: string): Promise<void> {
    if (existsSync(path)) await this.#run(['find', `${path}/`, '-xdev', '-mindepth', '1', '-delete']);
  }

  /** Deletes a tree in a subprocess, so that the agent's memory does not depend on the number of files. */
  async remove(path: string): Promise<void> {
    if (existsSync(path)) await this.#run(['rm', '-rf', '--one-file-system', path]);
  }

  async #run(argv: readonly string[]): Promise<void> {
    await requireSuccess({ argv, cwd: '/', signal: never }, this.#deps.clock);
  }
}

/** Durably deletes a staging directory's record. Do it first: a record without contents would pass for a commit. */
async function removeStageRecord(work: string): Promise<void> {
  if (!existsSync(join(work, stageRecordName))) return;
  await rm(join(work, stageRecordName));
  await syncDirectory(work);
}

/** Whether a directory exists and is not empty. */
export async function hasFiles(path: string): Promise<boolean> {
  if (!existsSync(path)) return false;
  for await (const _entry of await opendir(path)) return true;
  return false;
}

/** Renames a directory. Returns false for a mount point, another file system, or a destination with files. */
async function tryRename(from: string, to: string): Promise<boolean> {
  try {
    await rename(from, to);
    return true;
  } catch (error) {
    if (['EXDEV', 'EBUSY', 'ENOTEMPTY', 'EEXIST'].includes((error as NodeJS.ErrnoException).code ?? ''))
      return false;
    throw error;
  }
}
