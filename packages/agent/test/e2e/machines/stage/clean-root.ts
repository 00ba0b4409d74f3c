// SPDX-License-Identifier: MPL-2.0
// A machine with its own overlay root directory, whose writes are discarded with the machine. The lower layer is
// another root, such as the host's, or just a few files.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type Result, waitTimeoutMs } from '../../stage/program.ts';
import { Machine } from './machine.ts';

/** Uses tmpfs, because the layers of an overlay must not be nested in each other. */
const mounts = `set -e
mount -t tmpfs -o mode=0755 tmpfs /mnt
mkdir /mnt/new /mnt/work /mnt/root
mount -t overlay overlay -o "lowerdir=$1,upperdir=/mnt/new,workdir=/mnt/work" /mnt/root
mkdir -p /mnt/root/proc /mnt/root/dev /mnt/root/tmp /mnt/root/root
mount -t proc proc /mnt/root/proc
mount --rbind /dev /mnt/root/dev
chmod 1777 /mnt/root/tmp`;

const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root', DEBIAN_FRONTEND: 'noninteractive' };

export class CleanRoot {
  readonly #machine: Machine;

  private constructor(machine: Machine) {
    this.#machine = machine;
  }

  /** @param lower the overlay's lower directory */
  static async boot(lower: string): Promise<CleanRoot> {
    const clean = new CleanRoot(await Machine.boot('clean'));
    const { code, stderr } = clean.#enter(['/bin/sh', '-c', mounts, 'sh', lower]);
    assert.equal(code, 0, stderr);
    return clean;
  }

  /** Runs a shell script in the machine's /root. */
  shell(text: string): Result {
    return this.#enter(['chroot', '/mnt/root', '/bin/sh', '-c', `cd /root && ${text}`]);
  }

  ok(text: string): string {
    const { code, stdout, stderr } = this.shell(text);
    assert.equal(code, 0, `${text}:\n${stdout}${stderr}`);
    return stdout;
  }

  /** Runs one of the host's commands outside the chroot, where the machine's root directory is at /mnt/root. */
  outside(words: readonly string[]): void {
    const { code, stdout, stderr } = this.#enter(words);
    assert.equal(code, 0, `${words.join(' ')}:\n${stdout}${stderr}`);
  }

  /** Copies a file into the machine's /root. */
  copy(path: string): void {
    copyFileSync(path, join('/proc', String(this.#machine.pid), 'root/mnt/root/root', basename(path)));
  }

  async off(): Promise<void> {
    await this.#machine.off();
  }

  #enter(words: readonly string[]): Result {
    const [command = '', ...args] = [...this.#machine.enter(), ...words];
    const { status, stdout, stderr } = spawnSync(command, args, {
      encoding: 'utf8',
      env,
      timeout: 2 * waitTimeoutMs,
    });
    return { code: status, stdout, stderr };
  }
}
