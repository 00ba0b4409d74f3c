// SPDX-License-Identifier: MPL-2.0
// Secrets directories under /dev/shm, for hosts where the agent can't mount. /dev/shm is world-writable, so the
// directory is used only while the agent owns it and others can't write to it.

import { createHash } from 'node:crypto';
import { existsSync, lstatSync } from 'node:fs';
import { chmod, mkdir, readdir, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, type Logger, SafeDir } from '#base';
import { taskDirName } from '#model';

/** The `statfs` type of tmpfs. */
const tmpfs = 0x01021994;
const othersMayWrite = 0o022;

/** The location under /dev/shm of tasks' secrets directories, on hosts where the agent can't mount a tmpfs for each. */
export interface SharedMemorySecretsOptions {
  /** Distinguishes the agents on one machine. */
  readonly allocDir: string;
  /** A tmpfs that is writable without mounting. Defaults to `/dev/shm`. */
  readonly shared?: string;
}

/**
 * Manages tasks' secrets directories under /dev/shm, which keeps secrets off the disk on hosts where the agent can't
 * mount a tmpfs.
 */
export class SharedMemorySecrets {
  readonly #shared: string;
  readonly #root: string;
  readonly #log: Logger;
  #isOurs = false;
  #isRefused = false;

  constructor(
    { allocDir, shared = '/dev/shm' }: SharedMemorySecretsOptions,
    { log }: { readonly log: Logger },
  ) {
    this.#shared = shared;
    this.#root = join(shared, `serai-${createHash('sha256').update(allocDir).digest('hex').slice(0, 16)}`);
    this.#log = log;
  }

  pathOf(allocId: string, taskName: string): string {
    return join(this.#root, allocId, taskDirName(taskName));
  }

  has(allocId: string, taskName: string): boolean {
    return this.#checkOwner() && existsSync(this.pathOf(allocId, taskName));
  }

  /** Creates a task's directory, or keeps an existing one. Returns false if shared memory is unusable. */
  async make(allocId: string, taskName: string): Promise<boolean> {
    if (this.#isRefused) return false;
    try {
      if ((await statfs(this.#shared)).type !== tmpfs) throw new AppError('unsupported', 'it is not a tmpfs');
      const isNew = await mkdir(this.#root, { mode: 0o700 }).then(
        () => true,
        () => false,
      );
      // Overrides the umask, since tasks of other users must traverse it.
      if (isNew) await chmod(this.#root, 0o711);
      if (!this.#checkOwner()) throw new AppError('denied', `${this.#root} is not owned by the agent`);
      const root = new SafeDir(this.#root);
      await root.mkdir(allocId, { recursive: true, mode: 0o711 });
      await root.mkdir(`${allocId}/${taskDirName(taskName)}`, { recursive: true, mode: 0o700 });
      return true;
    } catch (error) {
      this.#isRefused = true;
      const reason = AppError.from(error).message;
      this.#log.warn('task secrets are stored on disk on this node', { shared: this.#shared, reason });
      return false;
    }
  }

  /** Removes an allocation's directories and their contents. */
  async drop(allocId: string): Promise<void> {
    if (this.#checkOwner()) await new SafeDir(this.#root).remove(allocId, { recursive: true });
  }

  /** Removes the directories that a killed agent left behind. */
  async sweep(isAlive: (allocId: string) => boolean): Promise<void> {
    if (!this.#checkOwner()) return;
    for (const allocId of await readdir(this.#root)) if (!isAlive(allocId)) await this.drop(allocId);
  }

  /** The result can be cached, because only the owner can move or remove an entry of /dev/shm. */
  #checkOwner(): boolean {
    if (this.#isOurs) return true;
    const found = lstatSync(this.#root, { throwIfNoEntry: false });
    this.#isOurs =
      found?.isDirectory() === true &&
      found.uid === process.geteuid?.() &&
      (found.mode & othersMayWrite) === 0;
    return this.#isOurs;
  }
}
