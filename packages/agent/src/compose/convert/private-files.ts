// SPDX-License-Identifier: MPL-2.0
// Keeps a project's env files, secret files and Git directory out of its uploads, which are not encrypted. Pure.

import { posix } from 'node:path';
import { AppError } from '#base';
import type { PushedPath } from '#images';
import { mountedFileItemPrefix } from '#model';
import { type ComposeMount, envFilePaths, mappingOf, scalarString } from '../read/values.ts';
import { earlierSourceOf, type ServiceContext } from './service-context.ts';
import { type Mounts, mountSecretFile } from './task-mounts.ts';

const withSlashes = (path: string): string => path.replaceAll('\\', '/');

/** Returns the path from a directory to something in it, '' for the directory itself, or undefined for anything else. */
function pathBelow(directory: string, path: string): string | undefined {
  const outer = `${withSlashes(directory).replace(/\/$/, '')}/`;
  const inner = `${withSlashes(path)}/`;
  return inner.startsWith(outer) ? inner.slice(outer.length, -1) : undefined;
}

/** Returns the absolute paths of the files that a project reads secrets from, and of `more`, with the targets of links. */
function privateFiles(
  { file, envPaths = [], absolute, localFile, linkTarget }: ServiceContext,
  more: readonly string[],
): string[] {
  const envFiles = envFilePaths(file.services);
  const secretFiles = Object.values(file.secrets).map((secret) => scalarString(mappingOf(secret)['file']));
  const paths = [...envPaths, ...envFiles, ...secretFiles, ...more].flatMap((path) =>
    path ? absolute(path) : [],
  );
  return [...new Set([...paths, ...paths.flatMap((path) => linkTarget?.(path) ?? [])])].filter((path) => {
    const found = localFile(path);
    return found !== undefined && !found.directory && found.bytes?.length !== 0;
  });
}

/** Stores an env file or secret file in the job's encrypted variable, and mounts it from there. Uploads are not encrypted. */
function mountPrivateFile(path: string, target: string, mounts: Mounts): void {
  const { localFile, secrets, serviceName } = mounts.context;
  const found = localFile(path);
  if (!found?.bytes)
    throw new AppError('invalid', `${path} is unreadable, or too large to encrypt: move it out of the mount`);
  const add = (value: string): string => {
    const key = secrets.addOwn(serviceName, `${mountedFileItemPrefix}${target}`, { value });
    secrets.mountedFiles.set(key, path);
    return key;
  };
  mountSecretFile({ ...found, bytes: found.bytes }, { add, target }, mounts);
}

/** Rejects a release that would drop a mounted env file because this checkout lacks it. The cluster fills in only its values. */
export function checkEnvFilesStay({ source, target }: ComposeMount, { context }: Mounts): void {
  const { file, envPaths = [], absolute, localFile, remark } = context;
  for (const path of [...envPaths, ...envFilePaths(file.services)].map(absolute)) {
    const below = pathBelow(absolute(source), path);
    if (below === undefined || localFile(path)) continue;
    const place = posix.join(target, below);
    const isMountedNow = earlierSourceOf(place, context).startsWith('secrets/');
    if (isMountedNow)
      remark(
        `would lose ${place}, since ${path} does not exist: copy it from the checkout that released it, or mount only the paths that the service needs`,
        'error',
      );
  }
}

/** Mounts a bind mount's source from the job's encrypted variable if it is an env or secret file. Returns whether it is. */
export function mountIfPrivate({ source, target }: ComposeMount, mounts: Mounts): boolean {
  const path = mounts.context.absolute(source);
  const isEnvFile = /(\.env|[/\\]\.env\.[^/\\]*)$/.test(path);
  const isPrivate = privateFiles(mounts.context, isEnvFile ? [path] : []).includes(path);
  if (isPrivate) mountPrivateFile(path, target, mounts);
  return isPrivate;
}

/**
 * Returns what the upload of a mounted directory leaves out. Each env file or secret file in it is uploaded empty, as a mount
 * point for its content from the job's encrypted variable.
 */
export function withheldFrom(
  { source, target }: ComposeMount,
  mounts: Mounts,
): Pick<PushedPath, 'omitted' | 'emptied'> {
  const { absolute, envFilesIn } = mounts.context;
  const directory = absolute(source);
  const emptied = privateFiles(mounts.context, envFilesIn?.(directory) ?? []).filter((path) =>
    pathBelow(directory, path),
  );
  for (const path of emptied) {
    const place = posix.join(target, pathBelow(directory, path) ?? '');
    if (!mounts.targets.has(place)) mountPrivateFile(path, place, mounts);
  }

  // The checkout's `.git` has its history, and in a pipeline often a token. Any other repository is the service's data.
  const isCheckout = pathBelow(directory, absolute('.')) !== undefined;
  return { emptied, omitted: isCheckout ? [absolute(`${source}/.git`)] : [] };
}
