// SPDX-License-Identifier: MPL-2.0
// Locates the host's CNI plugins. Lookups are synchronous, because fingerprinters repeat them, and the thread pool costs
// many times more than they do.

import { accessSync, constants, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { AppError } from '#base';

/** The locations used by the upstream release, Debian and Fedora. */
const defaultDirectories = ['/opt/cni/bin', '/usr/lib/cni', '/usr/libexec/cni'];

/** Returns the directories to search for CNI plugins: those in `cni_path`, then the usual ones. */
export function cniPluginDirectories(cniPath: string): readonly string[] {
  return [...new Set([...cniPath.split(':').flatMap((each) => each.trim() || []), ...defaultDirectories])];
}

/** Returns the path of a CNI plugin. @throws AppError `not-found` that says what to install */
export async function findPlugin(directories: readonly string[], type: string): Promise<string> {
  for (const directory of directories) {
    const path = join(directory, type);
    if (isExecutable(path)) return path;
  }
  throw new AppError('not-found', missingPlugins([type], directories));
}

/** Returns the error message for missing CNI plugins. */
export function missingPlugins(types: readonly string[], directories: readonly string[]): string {
  return (
    `CNI plugin${types.length > 1 ? 's' : ''} ${types.join(', ')} not found in ${directories.join(', ')}: install the package ` +
    'containernetworking-plugins, or set cni_path in the client block'
  );
}

/** Returns the path of each CNI plugin by name. Earlier directories win. */
export async function listPlugins(directories: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>();
  for (const directory of directories) {
    for (const name of namesIn(directory)) {
      const path = join(directory, name);
      if (!found.has(name) && isExecutable(path)) found.set(name, path);
    }
  }
  return found;
}

/** Returns the sorted names in a directory, or none if it can't be read. */
export function namesIn(directory: string): string[] {
  try {
    return existsSync(directory) ? readdirSync(directory).sort() : [];
  } catch {
    return [];
  }
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
