// SPDX-License-Identifier: MPL-2.0
// Network namespaces that exist without a process in them: bound to a file below /run/netns, where `ip netns` shows them.

import { rm, statfs } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { NetworkMachine } from './machine.ts';
import { mustRun, type RunProgram } from './program.ts';

const namespaceFolder = '/run/netns';
/** Shows in `ip netns` whose they are. */
const namePrefix = 'serai-';
/** Type of the file system that a bound namespace is a file of (NSFS_MAGIC of the kernel). */
const namespaceFileSystem = 0x6e736673;

/** A new name each time: what still runs in a namespace that was lost is never taken for a part of its successor. */
export function namespacePath(allocId: string, unique: string): string {
  return join(namespaceFolder, `${namePrefix}${allocId}-${unique}`);
}

/** Not one of a driver's. */
export function isOurs(path: string): boolean {
  return path.startsWith(join(namespaceFolder, namePrefix));
}

/** With a loopback that is up. @throws AppError with what `ip` says. */
export async function makeNamespace(run: RunProgram, path: string): Promise<void> {
  const name = basename(path);
  await mustRun(run, { file: 'ip', args: ['netns', 'add', name] });
  await mustRun(run, { file: 'ip', args: ['-n', name, 'link', 'set', 'lo', 'up'] });
}

/**
 * Writes kernel parameters inside a namespace, by their paths below /proc/sys/net. One that this kernel lacks is skipped.
 * @throws AppError when a write fails.
 */
export async function setParameters(
  run: RunProgram,
  path: string,
  parameters: Readonly<Record<string, string>>,
): Promise<void> {
  const pairs = Object.entries(parameters).flatMap(([name, value]) => [`/proc/sys/net/${name}`, value]);
  if (pairs.length === 0) return;
  const script = 'while [ $# -gt 0 ]; do [ ! -e "$1" ] || echo "$2" >"$1" || exit; shift 2; done';
  await mustRun(run, { file: 'nsenter', args: [`--net=${path}`, 'sh', '-c', script, 'sh', ...pairs] });
}

/** What runs in it stays there; the namespace goes with the last process. */
export async function removeNamespace(
  { run, isNamespace: isThere }: Pick<NetworkMachine, 'run' | 'isNamespace'>,
  path: string,
): Promise<void> {
  if (await isThere(path)) await mustRun(run, { file: 'ip', args: ['netns', 'delete', basename(path)] });
  else await rm(path, { force: true });
}

/** False for a file that is left without one: after a reboot, or when somebody unmounted it. */
export async function isNamespace(path: string): Promise<boolean> {
  return await statfs(path).then(
    ({ type }) => type === namespaceFileSystem,
    () => false,
  );
}
