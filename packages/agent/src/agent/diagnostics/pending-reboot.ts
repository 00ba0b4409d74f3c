// SPDX-License-Identifier: MPL-2.0
// Detects that a machine has installed updates that only a reboot applies. A reboot clears every sign that is used here,
// even if the machine is set to boot an older kernel.

import { existsSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';

/** The files with which the package managers of Debian and Ubuntu, and of SUSE, request a reboot. */
const markers = ['run/reboot-required', 'run/reboot-needed'];

/** Returns why the machine awaits a reboot, or undefined if nothing indicates that. */
export async function pendingReboot(root = '/'): Promise<'requested' | 'kernel' | undefined> {
  if (markers.some((path) => existsSync(join(root, path)))) return 'requested';

  const counters = await readFile(join(root, 'proc/stat'), 'utf8').catch(() => '');
  const bootSeconds = /^btime (\d+)$/m.exec(counters)?.[1];
  if (bootSeconds === undefined) return undefined;

  const names = await readdir(join(root, 'boot')).catch(() => []);
  for (const name of names.filter((each) => each.startsWith('vmlinuz-'))) {
    const kernel = await stat(join(root, 'boot', name)).catch(() => undefined);
    // A package gives its files the modification time of its build, so only ctime shows the installation.
    if (kernel && kernel.ctimeMs > Number(bootSeconds) * 1000) return 'kernel';
  }
  return undefined;
}
