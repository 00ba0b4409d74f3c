// SPDX-License-Identifier: MPL-2.0
// Gives a new volume the files and owner of the first image that has any for it. Docker Compose creates all containers
// before it starts one. Here, a task whose image lacks the directory may have written to the volume by then.

import { constants } from 'node:fs';
import { chmod, chown, link, lstat, mkdtemp, open, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { runProgram } from '#base';
import type { Mount } from '../../contract.ts';

/** Maximum number of new volumes that wait for an image's files. Beyond it, the oldest stays as it is. */
const maxWaitingVolumes = 1000;
/** Maximum depth to which an image's directories are merged with those that a task has created in a new volume. */
const maxMergedDepth = 32;

/** Gives an empty directory the image's files, owner and mode. */
type CopyImage = (directory: string) => Promise<void>;

function ignoreCollision(error: NodeJS.ErrnoException): undefined {
  if (!['EEXIST', 'ENOTEMPTY', 'ENOTDIR', 'ELOOP'].includes(error.code ?? '')) throw error;
}

/** Replaces no file and follows no link, since a running task can write to `to`. */
async function merge(from: string, to: string, depth = 0): Promise<void> {
  const flags = constants.O_DIRECTORY | constants.O_NOFOLLOW;
  await using directory = await open(to, flags).catch(ignoreCollision);
  if (!directory) return;
  for (const entry of await readdir(from, { withFileTypes: true })) {
    const source = join(from, entry.name);
    const target = `/proc/self/fd/${directory.fd}/${entry.name}`;
    if (!entry.isDirectory()) await link(source, target).catch(ignoreCollision);
    else if (!(await lstat(target).catch(() => false))) await rename(source, target).catch(ignoreCollision);
    else if (depth < maxMergedDepth) await merge(source, target, depth + 1);
  }
  const { uid, gid, mode } = await lstat(from);
  await directory.chown(uid, gid);
  await directory.chmod(mode);
}

/** Returns a text that changes when a directory is replaced, or gets another owner or mode. */
async function stateOf(path: string): Promise<string> {
  const { ino, uid, gid, mode } = await lstat(path);
  return [ino, uid, gid, mode].join();
}

/** After a power cut, a volume with empty files would count as filled. A volume that can't be synced is still usable. */
async function copyToDisk(copy: CopyImage, path: string): Promise<void> {
  await copy(path);
  const names = await readdir(path).catch(() => []);
  // An image may bring too many files to sync each.
  if (names.length > 0) await runProgram('sync', ['-f', path]).catch(() => {});
}

/** Copies the image's directory, and returns whether that has changed anything. */
async function isFilledBy(copy: CopyImage, path: string): Promise<boolean> {
  const before = await stateOf(path);
  await copy(path);
  return before !== (await stateOf(path)) || (await readdir(path)).length > 0;
}

/** The daemon follows links as root, so it copies to a directory that no task can reach. Returns whether it had anything. */
async function fillFromStage({ source: volume, hidesImage }: Mount, copy: CopyImage): Promise<boolean> {
  const staged = await mkdtemp(join(dirname(volume), '.image-'));
  try {
    const { uid, gid, mode } = await lstat(volume);
    await chown(staged, uid, gid);
    await chmod(staged, mode);
    if (!(await isFilledBy(copy, staged))) return false;
    for (const name of hidesImage ? await readdir(staged) : [])
      await rm(join(staged, name), { recursive: true });
    await merge(staged, volume);
    return true;
  } catch (error) {
    // An operator has mounted another file system on the volume.
    if ((error as NodeJS.ErrnoException).code === 'EXDEV') return await isFilledBy(copy, volume);
    throw error;
  } finally {
    await rm(staged, { recursive: true, force: true });
  }
}

/** Fills new volumes from images. A volume is new only for the job version that found it empty. */
export class NewVolumes {
  readonly #waiting = new Map<string, { readonly jobVersion: string; readonly state: string }>();
  readonly #turns = new Map<string, Promise<void>>();

  /** Fills a mount's volume if it is new. Its tasks take turns. */
  async fill(mount: Mount, copy: CopyImage): Promise<void> {
    const run = (): Promise<void> => this.#fill(mount, (path) => copyToDisk(copy, path));
    const turn = this.#turns.get(mount.source)?.then(run, run) ?? run();
    this.#turns.set(mount.source, turn);
    try {
      await turn;
    } finally {
      if (this.#turns.get(mount.source) === turn) this.#turns.delete(mount.source);
    }
  }

  async #fill(mount: Mount, copy: CopyImage): Promise<void> {
    const { source, isNew, hidesImage, jobVersion } = mount;
    // Only root can pass on an image's owners.
    if (!jobVersion || process.getuid?.() !== 0) return isNew && !hidesImage ? await copy(source) : undefined;
    const waiting = this.#waiting.get(source);
    if (waiting?.jobVersion === jobVersion && waiting.state === (await stateOf(source))) {
      if (await fillFromStage(mount, copy)) this.#waiting.delete(source);
      return;
    }
    if (!isNew) return;
    this.#waiting.delete(source);
    if ((await readdir(source)).length > 0 || (await fillFromStage(mount, copy))) return;
    if ((await lstat(source)).uid !== 0) return;
    this.#waiting.set(source, { jobVersion, state: await stateOf(source) });
    const [oldest = ''] = this.#waiting.keys();
    if (this.#waiting.size > maxWaitingVolumes) this.#waiting.delete(oldest);
  }
}
