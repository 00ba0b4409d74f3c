// SPDX-License-Identifier: MPL-2.0
// A disk of a machine that is small enough to be filled: a file with a file system, mounted where only the machine sees it.

import { execFileSync } from 'node:child_process';
import { closeSync, openSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, waitTimeoutMs } from '../../stage/program.ts';
import type { Machine } from './machine.ts';

/** Room for an hour of writes: etcd keeps logs of 64 MiB, and the audit log grows. The file has no more than was written. */
const diskBytes = 3 * 1024 * 1024 * 1024;
/** What is left for single bytes to fill, after most of the room was claimed at once. */
const restBytes = 16 * 1024 * 1024;
/** Bound for the kernel to let go of the disk of a machine that is off, in milliseconds. */
const releasedMs = waitTimeoutMs;

export class SmallDisk {
  readonly #image: string;
  readonly #place: string;
  #machine: Machine | undefined;

  constructor(of: { readonly image: string; readonly place: string }) {
    this.#image = of.image;
    this.#place = of.place;
    closeSync(openSync(this.#image, 'wx', 0o600));
    truncateSync(this.#image, diskBytes);
    execFileSync('mkfs.ext4', ['-q', '-m', '0', this.#image]);
  }

  /** After each start of its machine. */
  async mount(machine: Machine): Promise<void> {
    await eventually('the disk is free', releasedMs, () =>
      execFileSync('losetup', ['-j', this.#image], { encoding: 'utf8' }) === '' ? true : undefined,
    );
    this.#machine = machine;
    this.#run(`mount -o loop "${this.#image}" "${this.#place}"`);
  }

  /** Not one byte is left. */
  fill(): void {
    const room = `$(($(df -B1 --output=avail "${this.#place}" | tail -n 1) - ${restBytes}))`;
    // `cat` ends with a failure: there is no space left.
    this.#run(
      `fallocate -l "${room}" "${this.#filler}"; cat /dev/zero >> "${this.#filler}" 2>/dev/null; sync -f "${this.#filler}"; true`,
    );
  }
  free(): void {
    this.#run(`rm -f "${this.#filler}"`);
  }

  get #filler(): string {
    return join(this.#place, 'filler');
  }

  #run(script: string): void {
    const [command = '', ...words] = this.#machine?.enter() ?? [];
    execFileSync(command, [...words, '/bin/sh', '-c', script]);
  }
}
