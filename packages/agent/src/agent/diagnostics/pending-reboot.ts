// SPDX-License-Identifier: MPL-2.0
// Detects that a machine has installed updates that only a reboot applies. A reboot clears every sign that is used here,
// even if the machine is set to boot an older kernel.

import { existsSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';

/** The files with which the package managers of Debian and Ubuntu, and of SUSE, request a reboot. */
const markers = ['run/reboot-required', 'run/reboot-needed'];

/** Returns why the machine awaits a reboot, or undefined if nothing indicates that. */
export async function pendingReboot(root = '/'): Promise<'requested' | 'kernel' | 'docker' | undefined> {
  if (markers.some((path) => existsSync(join(root, path)))) return 'requested';

  if (await hasNewKernel(root)) return 'kernel';
  return (await runsOutdatedDocker(root)) ? 'docker' : undefined;
}

/** A package gives its files the modification time of its build, so only ctime shows the installation. */
async function isAnyInstalledAfter(paths: readonly string[], timeMs: number): Promise<boolean> {
  const files = await Promise.all(paths.map((path) => stat(path).catch(() => undefined)));
  return files.some((file) => file !== undefined && file.ctimeMs > timeMs);
}

/** The daemon writes its PID file when it starts. Debian's packages don't restart it. */
async function runsOutdatedDocker(root: string): Promise<boolean> {
  const pidFile = await stat(join(root, 'run/docker.pid')).catch(() => undefined);
  const programs = ['dockerd', 'containerd', 'runc'].flatMap((name) =>
    ['usr/bin', 'usr/sbin'].map((directory) => join(root, directory, name)),
  );
  return pidFile !== undefined && (await isAnyInstalledAfter(programs, pidFile.mtimeMs));
}

async function hasNewKernel(root: string): Promise<boolean> {
  const counters = await readFile(join(root, 'proc/stat'), 'utf8').catch(() => '');
  const bootSeconds = /^btime (\d+)$/m.exec(counters)?.[1];
  if (bootSeconds === undefined) return false;

  const names = await readdir(join(root, 'boot')).catch(() => []);
  const kernels = names.filter((name) => name.startsWith('vmlinuz-')).map((name) => join(root, 'boot', name));
  return await isAnyInstalledAfter(kernels, Number(bootSeconds) * 1000);
}
