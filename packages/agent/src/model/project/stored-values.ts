// SPDX-License-Identifier: MPL-2.0
// The values that a project stores by their names in `.env`, so that a release needs no copy of them. Pure.

import { posix } from 'node:path';

/** Returns the name under which a project stores the text of a service's `env_file`. */
export const envFileName = (path: string): string => `file:${posix.normalize(path)}`;

/** Whether a stored name is that of an `env_file`. */
export const isEnvFileName = (name: string): boolean => name.startsWith('file:');

/** Ends every stand-in. With it, a stand-in is also valid as a route's user, whose password nobody knows. */
export const standInSuffix = ':{SHA}serai+unreadable+value+AAAA=';

/** Returns what a conversion uses for a stored value that its caller may not read. The servers put the value in its place. */
export const standInFor = (name: string): string => name + standInSuffix;

/** Says that a release needs a stored value which its caller may not read. */
export function unreadableValueError(name: string): string {
  const own = isEnvFileName(name) ? `add ${name.replace('file:', '')}` : `set ${name} in the environment`;
  return `this release needs ${name.replace('file:', 'the env_file ')} from the cluster, which the token may not read: ${own}, or grant "read" on the project's variable`;
}
