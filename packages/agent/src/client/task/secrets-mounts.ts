// SPDX-License-Identifier: MPL-2.0
// Keeps task secrets in memory. Each task has a small file system of its own, which never reaches a disk and ends with
// the allocation or a reboot. Where mounting is impossible, secrets go in directories private to the task's user, in
// shared memory or on disk.

import { constants } from 'node:fs';
import { lstat, open } from 'node:fs/promises';
import { dirname, relative } from 'node:path';
import { AppError, type Logger } from '#base';
import type { Mounter } from '../host/mounter.ts';
import { SharedMemorySecrets } from './shared-memory-secrets.ts';

/** Default size in MiB of a task's secrets directory. */
const defaultSecretsMb = 1;

const options = 'mode=0700,nosuid,nodev,noexec';

/** Mounts and unmounts the tmpfs of each task's secrets directory. */
export class SecretsMounts {
  readonly #mounter: Pick<Mounter, 'mount' | 'unmount' | 'mountPoints' | 'canMount'>;
  readonly #log: Logger;
  /** The fallback if mounting is not possible. Without it, secrets are stored on disk. */
  readonly sharedMemory: SharedMemorySecrets | undefined;
  /** Set after the first failed mount, so that it is not attempted for every task. */
  #failed = false;

  constructor(
    mounter: Pick<Mounter, 'mount' | 'unmount' | 'mountPoints' | 'canMount'>,
    dependencies: { readonly log: Logger; readonly sharedMemory?: SharedMemorySecrets },
  ) {
    this.#mounter = mounter;
    this.#log = dependencies.log;
    this.sharedMemory = dependencies.sharedMemory;
  }

  /** False if secrets are stored in the fallback directories or on disk. */
  get isInMemory(): boolean {
    return this.#mounter.canMount && !this.#failed;
  }

  /**
   * Mounts a tmpfs over an empty directory whose parents only the agent can replace. The task may replace the directory
   * itself, so the mount targets the open file descriptor rather than the path.
   */
  async mount(path: string, sizeMb: number): Promise<void> {
    if (!this.isInMemory || (await this.isMounted(path))) return;
    const directory = await open(path, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
    try {
      const target = `/proc/${process.pid}/fd/${directory.fd}`;
      const size = `size=${sizeMb > 0 ? sizeMb : defaultSecretsMb}m`;
      await this.#mounter.mount(
        '--no-canonicalize',
        '-t',
        'tmpfs',
        '-o',
        `${size},${options}`,
        'secrets',
        target,
      );
    } catch (error) {
      this.#failed = true;
      const { message } = AppError.from(error);
      this.#log.warn('could not mount a tmpfs for task secrets', { error: message });
    } finally {
      await directory.close();
    }
  }

  /** Whether the path is on a different file system than its parent. */
  async isMounted(path: string): Promise<boolean> {
    const [own, above] = await Promise.all(
      [path, dirname(path)].map((each) => lstat(each).catch(() => undefined)),
    );
    return own !== undefined && above !== undefined && own.dev !== above.dev;
  }

  /** Unmounts a secrets directory, which discards its contents. */
  async unmount(path: string): Promise<void> {
    if (await this.isMounted(path)) await this.#mounter.unmount(path);
  }

  /**
   * Unmounts everything below a directory, such as Nomad's mounts for adopted tasks, without deleting files. Returns false
   * if nothing was mounted.
   */
  async unmountBelow(directory: string): Promise<boolean> {
    if (!this.#mounter.canMount) return false;
    const points = [...(await this.#mounter.mountPoints()).keys()].filter((path) =>
      path.startsWith(`${directory}/`),
    );
    // Deepest first.
    for (const path of points.sort().reverse()) await this.#mounter.unmount(path);
    return points.length > 0;
  }

  /** Removes the mounts that a killed agent left behind. */
  async sweep(allocRoot: string, isAlive: (allocId: string) => boolean): Promise<void> {
    await this.sharedMemory?.sweep(isAlive);
    if (!this.#mounter.canMount) return;
    for (const path of (await this.#mounter.mountPoints()).keys()) {
      const [allocId = '', , name, ...more] = relative(allocRoot, path).split('/');
      if (allocId === '..' || name !== 'secrets' || more.length > 0 || isAlive(allocId)) continue;
      await this.#mounter
        .unmount(path)
        .catch((error: unknown) =>
          this.#log.warn('failed to remove a leftover secrets mount', { path, error }),
        );
    }
  }
}

/**
 * Creates the client's manager of in-memory (tmpfs) task secrets directories, with the shared memory fallback where it
 * applies.
 */
export function openSecrets(
  allocDir: string,
  deps: { readonly mounter: Mounter; readonly log: Logger; readonly supervisor?: object },
): SecretsMounts {
  const { mounter, log, supervisor } = deps;
  // Without a supervisor, tasks are not processes on this machine.
  return new SecretsMounts(mounter, {
    log,
    ...(supervisor ? { sharedMemory: new SharedMemorySecrets({ allocDir }, { log }) } : {}),
  });
}
