// SPDX-License-Identifier: MPL-2.0
// The host paths that a node lets the containers of a namespace mount: `<namespace>:<path>`, with an optional `:ro`.
// What is below a path is not included, since a task could replace that with a link. Pure.

import { posix } from 'node:path';
import { controlsHost, exposureOfPath } from '#base';

/** The node attribute with the entries of `volumes { allow_paths }`. */
export const allowedPathsAttribute = 'driver.docker.volumes.allow_paths';

/** A container's mount of a host path. */
export interface PathUse {
  readonly namespace: string;
  readonly path: string;
  readonly options: readonly string[];
}

/** Returns why an entry of `allow_paths` is not valid, or undefined. */
export function allowedPathProblem(entry: string): string | undefined {
  const path = /^(?:[\w-]+|\*):(\/[^:,*]*)(?::ro)?$/.exec(entry)?.[1];
  return path !== undefined && path === posix.resolve(path)
    ? undefined
    : `${JSON.stringify(entry)} in "allow_paths" must be a namespace and an exact path without a final slash, such as "default:/srv/media" or "*:/srv/media:ro"`;
}

/** Returns the narrowest entry that allows a mount. None allows relabeling, which could lock the host's services out. */
export function allowedPathEntry({ namespace, path, options }: PathUse): string | undefined {
  const isReadOnly = options.includes('ro') && !options.includes('rw');
  const entry = `${namespace}:${posix.resolve('/', path)}${isReadOnly ? ':ro' : ''}`;
  return path.includes(':') || options.some((each) => /^z$/i.test(each)) || allowedPathProblem(entry)
    ? undefined
    : entry;
}

/** Whether the entries of `allow_paths` allow a mount. */
export const isAllowedPath = (entries: readonly string[], use: PathUse): boolean =>
  [use.namespace, '*']
    .flatMap((namespace) => allowedPathEntry({ ...use, namespace }) ?? [])
    .some((entry) => entries.includes(entry) || entries.includes(entry.replace(/:ro$/, '')));

/** The driver setting that allows all host paths, volumes and devices. */
export const allVolumesSetting = 'volumes { enabled = true }';

/** Returns the setting that allows these entries. */
export const allowPathsSetting = (entries: readonly string[]): string =>
  `volumes { allow_paths = [${entries.map((each) => JSON.stringify(each)).join(', ')}] }`;

/** Whether the entries of `allow_paths` give a container control of the machine, or its secrets. */
export function opensHost(entries: readonly string[], dataDir?: string): boolean {
  const all = entries.map((entry) => entry.split(':'));
  return all.some(([, path = '', mode]) => {
    if (exposureOfPath(path.replace(/\/$/, ''), dataDir)) return true;

    // A task can replace an allowed path below a writable one with a link.
    const containsOther = all.some(([, other]) => other?.startsWith(`${path}/`));
    // Unlike a host volume, a bind mount there is rarely a directory that was made for the task.
    const isInSystemTree = /^\/(usr|dev)\//.test(path);
    return mode !== 'ro' && (controlsHost(path) || isInSystemTree || containsOther);
  });
}
