// SPDX-License-Identifier: MPL-2.0
// The mounts and memory limit of QEMU's sandbox.

import { existsSync, realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import type { AllocatedTaskResources } from '@serai/api';
import type { Mount } from '../contract.ts';
import { type HostMounts, hostMounts } from '../isolated/root-mounts.ts';

/**
 * Maximum memory in MB that QEMU may use in addition to the guest's, for up to 1 GB of translated code and its own
 * data. It is added to the task's memory limit.
 */
const maxQemuOverheadMb = 1280;

/** Binaries, libraries, firmware, and what the resolver of QEMU's user-mode network reads. */
const hostPaths =
  `/bin /lib /lib32 /lib64 /sbin /usr /etc/alternatives /etc/hosts /etc/ld.so.cache /etc/localtime
/etc/nsswitch.conf /etc/qemu /etc/resolv.conf`.split(/\s+/);

/**
 * Returns the host directories to mount in QEMU's sandbox. `prefix` is QEMU's installation prefix. `imagePaths` stay as
 * writable as their file permissions allow.
 */
export function qemuHostMounts(prefix: string, imagePaths: readonly string[]): HostMounts {
  const own = prefix === '/' || `${prefix}/`.startsWith('/usr/') ? [] : [prefix];
  const paths = [...hostPaths, ...own].filter((path) => existsSync(path));
  const { mounts, masked } = hostMounts(Object.fromEntries(paths.map((path) => [path, path])));
  // An overlay may name its backing file by either path.
  const images = imagePaths
    .filter((path) => existsSync(path))
    .flatMap((path) => [resolve(path), realpathSync(path)]);
  const writable = [...new Set(images)].map(
    (path): Mount => ({ source: path, target: path, readOnly: false, propagation: 'host-to-task' }),
  );
  return { mounts: [...mounts, ...writable], masked };
}

/**
 * Returns a qemu task's resources with the memory limit raised above the guest's, to leave room for the emulator
 * itself.
 */
export function withQemuOverhead(resources: AllocatedTaskResources, guestMb: number): AllocatedTaskResources {
  const most = Math.max(guestMb, resources.Memory.MemoryMaxMB) + maxQemuOverheadMb;
  return { ...resources, Memory: { ...resources.Memory, MemoryMB: guestMb, MemoryMaxMB: most } };
}
