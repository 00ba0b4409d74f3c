// SPDX-License-Identifier: MPL-2.0
// Checks the places where the OCI runtime, running as root, is about to mount something. A task controls its root
// directory and its volumes, and can leave symbolic links there that would redirect a mount of its next start.

import { lstat, unlink } from 'node:fs/promises';
import { join, posix, relative } from 'node:path';
import { AppError } from '#base';
import type { Mount } from '../contract.ts';

/** The runtime builds these, and relies on their content to hide and protect parts of the kernel. */
const systemDirectories = ['/dev', '/proc', '/sys'];
const usableSystemPaths = ['/dev/hugepages', '/dev/log', '/dev/shm'];

/**
 * The mounts of a task's OCI container, in the order in which they are made: host directories first, then the shared
 * allocation directory and volumes.
 */
export interface MountPlan {
  /** Directories of the host that tasks can't change. They are mounted first. */
  readonly host: readonly Mount[];
  /** The shared directory and volumes, in the order in which they are mounted. */
  readonly task: readonly Mount[];
}

/** Whether a normalized path is a directory or lies below it. Symbolic links are not resolved. */
export function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(directory === '/' ? '/' : `${directory}/`);
}

/** Verifies a sandbox's mount targets. @throws AppError `denied` if a mount could be redirected elsewhere */
export async function checkMountPoints(rootDir: string, { host, task }: MountPlan): Promise<void> {
  const inRoot = [...systemDirectories, ...host.map(({ target }) => target)];
  await Promise.all(inRoot.map((target) => checkInRoot(rootDir, target, host)));
  for (const [index, { target }] of task.entries()) {
    const isIn = (directory: string): boolean => isWithin(target, directory);
    if (systemDirectories.some(isIn) && !usableSystemPaths.some(isIn))
      throw denied(target, 'the sandbox reserves /dev, /proc and /sys');
    const outer = task.slice(0, index).findLast((mount) => isIn(mount.target));
    if (outer?.propagation === 'bidirectional')
      throw denied(target, `it would appear on the host through the bidirectional mount at ${outer.target}`);
    if (outer) await checkNoLinks(outer.source, relative(outer.target, target), target);
    else if (!systemDirectories.some(isIn)) await checkInRoot(rootDir, target, host);
  }
}

async function checkInRoot(rootDir: string, target: string, host: readonly Mount[]): Promise<void> {
  if (host.some((mount) => mount.target !== target && isWithin(target, mount.target))) return;
  const path = relative('/', target);
  // The mount would cover the link anyway. An unpacked root file system has such links, as in `bin -> usr/bin`.
  if (!path.includes('/') && (await isLink(join(rootDir, path)))) await unlink(join(rootDir, path));
  await checkNoLinks(rootDir, path, target);
}

async function checkNoLinks(directory: string, path: string, target: string): Promise<void> {
  let current = directory;
  for (const name of path.split('/').filter((each) => each !== '')) {
    current = join(current, name);
    if (await isLink(current)) throw denied(target, `${JSON.stringify(name)} is a symbolic link`);
  }
}

async function isLink(path: string): Promise<boolean> {
  return (await lstat(path).catch(() => undefined))?.isSymbolicLink() ?? false;
}

function denied(target: string, reason: string): AppError {
  return new AppError(
    'denied',
    `can't mount at ${JSON.stringify(target)}: ${reason}; use another destination`,
  );
}

/** Orders a container's mounts so that none hides another that lies below it, as Docker does. */
export function parentsFirst<T extends { readonly target: string }>(mounts: readonly T[]): T[] {
  const depth = ({ target }: T): number => posix.resolve('/', target).split('/').length;
  return mounts.toSorted((a, b) => depth(a) - depth(b));
}
