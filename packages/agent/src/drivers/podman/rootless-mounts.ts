// SPDX-License-Identifier: MPL-2.0
// Lets the Podman of another user mount a task's directories, whose parents only the agent may enter. While the container
// starts, they are also mounted below a read-only directory that belongs to that user. Needs root.

import { createHash } from 'node:crypto';
import { chown, mkdir, readdir, rmdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, mustRunProgram } from '#base';
import type { TaskStart } from '../contract.ts';
import type { BindMount } from '../docker/container/mounts.ts';

const root = '/run/serai-podman';
/** Timeout in milliseconds for one `mount` command for rootless Podman. After it, the task's start fails. */
const mountTimeoutMs = 30_000;

const digest = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 16);

async function run(command: string, ...args: readonly string[]): Promise<void> {
  await mustRunProgram(command, args, { timeoutMs: mountTimeoutMs });
}

/** The temporary mounts through which one rootless Podman reaches the directories of starting tasks. */
export class RootlessMounts {
  /** Starts the names of this agent's and socket's directories. */
  readonly #prefix: string;
  readonly #inUse = new Set<string>();

  /** `scope` tells this agent and socket from others on the machine. */
  constructor(scope: string) {
    this.#prefix = `${digest(scope)}-`;
  }

  /**
   * Returns the mounts with sources that the user `uid` can reach until `release`. Host paths from the task's own
   * `config` stay as they are, so that the user's permissions apply to them.
   */
  async expose(task: TaskStart, binds: readonly BindMount[], uid: number): Promise<readonly BindMount[]> {
    const name = this.#prefix + digest(task.id);
    const directory = join(root, name);
    const fromClient = new Set([
      ...task.mounts.map(({ source }) => source),
      join(task.paths.stateDir, 'hosts'),
    ]);
    const exposed = [...binds];
    this.#inUse.add(name);
    try {
      await mkdir(directory, { recursive: true, mode: 0o711 });
      await run('mount', '-t', 'tmpfs', '-o', 'size=64k,mode=0500', 'serai-podman', directory);
      for (const [index, bind] of binds.entries()) {
        if (bind.inside === undefined && !fromClient.has(bind.source)) continue;
        const source = join(directory, String(index));
        await ((await stat(bind.source)).isDirectory() ? mkdir(source) : writeFile(source, ''));
        // With rslave propagation, unmounting it leaves the mounts below its source in place.
        await run('mount', '--rbind', '--make-rslave', bind.source, source);
        exposed[index] = { ...bind, source };
      }
      await chown(directory, uid, -1);
      await run('mount', '-o', 'remount,ro', directory);
      return exposed;
    } catch (cause) {
      const reason = AppError.from(cause).message.trim();
      throw new AppError(
        'unavailable',
        `mounting the task's directories for rootless Podman failed: ${reason}`,
        {
          cause,
        },
      );
    }
  }

  /** Removes a task's temporary mounts, if it has any. A started container keeps its own. */
  async release(taskId: string): Promise<void> {
    const name = this.#prefix + digest(taskId);
    if (this.#inUse.delete(name)) await remove(name);
  }

  /** Removes the mounts that an agent left when it was killed during a start. */
  async sweep(): Promise<void> {
    for (const name of await readdir(root).catch(() => []))
      if (name.startsWith(this.#prefix) && !this.#inUse.has(name)) await remove(name);
  }
}

/** Never deletes files: if unmounting fails, they are the task's. The next sweep retries. */
async function remove(name: string): Promise<void> {
  await run('umount', '--lazy', join(root, name)).catch(() => {});
  await rmdir(join(root, name)).catch(() => {});
}
