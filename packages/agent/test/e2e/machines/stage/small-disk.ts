// SPDX-License-Identifier: MPL-2.0
// A disk that is small enough to fill: a file system image that is mounted only on one machine.

import { execFileSync } from 'node:child_process';
import { closeSync, openSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, waitTimeoutMs } from '../../stage/program.ts';
import type { Machine } from './machine.ts';

/** Enough for an hour of writes: etcd keeps 64 MiB log files, and the audit log grows. The image file is sparse. */
const diskBytes = 3 * 1024 * 1024 * 1024;
/** Space that is left to fill with writes after most of the disk has been allocated at once. */
const restBytes = 16 * 1024 * 1024;
/** Timeout for the kernel to release the disk of a powered-off machine, in milliseconds. */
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

  /** Mounts the disk. Call it after each boot of the machine. */
  async mount(machine: Machine): Promise<void> {
    await eventually('the disk is free', releasedMs, () =>
      execFileSync('losetup', ['-j', this.#image], { encoding: 'utf8' }) === '' ? true : undefined,
    );
    this.#machine = machine;
    this.#run(`mount -o loop "${this.#image}" "${this.#place}"`);
  }

  /** Stops the file system as a power cut does: whatever was not synced is lost. */
  dropUnsynced(): void {
    const script = [
      'import fcntl, os, struct, sys',
      'disk = os.open(sys.argv[1], os.O_RDONLY)',
      'device = os.fstat(disk).st_dev',
      'image = open(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file").read().strip()',
      'assert os.path.samefile(image, sys.argv[2])',
      // EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH.
      'fcntl.ioctl(disk, 0x8004587D, struct.pack("I", 2))',
    ];
    this.#run(`/usr/bin/python3 -Ic '${script.join('; ')}' "${this.#place}" "${this.#image}"`);
  }

  /** Fills the disk to the last byte. */
  fill(): void {
    const room = `$(($(df -B1 --output=avail "${this.#place}" | tail -n 1) - ${restBytes}))`;
    // `cat` is expected to fail when the disk is full.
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
