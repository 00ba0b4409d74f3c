// SPDX-License-Identifier: MPL-2.0
// Locates the host's CNI plugins.

import { access, constants, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError } from '#base';

/** The locations used by the upstream release, Debian and Fedora. */
const usualFolders = ['/opt/cni/bin', '/usr/lib/cni', '/usr/libexec/cni'];

/** Returns the directories to search for CNI plugins: those in `cni_path`, then the usual ones. */
export function pluginFolders(cniPath: string): readonly string[] {
  return [...new Set([...cniPath.split(':').flatMap((each) => each.trim() || []), ...usualFolders])];
}

/** Returns the path of a CNI plugin. @throws AppError `not-found` that says what to install */
export async function findPlugin(folders: readonly string[], type: string): Promise<string> {
  for (const folder of folders) {
    const path = join(folder, type);
    if (await isExecutable(path)) return path;
  }
  throw new AppError('not-found', missingPlugins([type], folders));
}

/** Returns the error message for missing CNI plugins. */
export function missingPlugins(types: readonly string[], folders: readonly string[]): string {
  return (
    `CNI plugin${types.length > 1 ? 's' : ''} ${types.join(', ')} not found in ${folders.join(', ')}: install the package ` +
    'containernetworking-plugins, or set cni_path in the client block'
  );
}

/** Returns the path of each CNI plugin by name. Earlier directories win. */
export async function listPlugins(folders: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>();
  for (const folder of folders) {
    for (const name of (await readdir(folder).catch(() => [])).sort()) {
      const path = join(folder, name);
      if (!found.has(name) && (await isExecutable(path))) found.set(name, path);
    }
  }
  return found;
}

async function isExecutable(path: string): Promise<boolean> {
  return await access(path, constants.X_OK).then(
    () => true,
    () => false,
  );
}
