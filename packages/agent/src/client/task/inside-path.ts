// SPDX-License-Identifier: MPL-2.0
// Resolves a job's path within the allocation directory. Pure.

import { posix } from 'node:path';
import type { VisiblePaths } from './env-builder.ts';
import { followSharedMount } from './visible-paths.ts';

/**
 * A file path from a job, and the task and allocation directories that a client resolves it against and confines it to.
 */
export interface InsidePathInput {
  /** Already interpolated. */
  readonly path: string;
  readonly taskName: string;
  /** The allocation directory on the host. */
  readonly allocPath: string;
  /** The directories as the task sees them. */
  readonly visible: VisiblePaths;
}

/**
 * Resolves a job's path (`local/x`, `../alloc/data/x`, `${NOMAD_ALLOC_DIR}/x`) within the allocation directory. Returns
 * undefined if it leaves the task's and the shared directory.
 */
export function insidePath({ path, taskName, allocPath, visible }: InsidePathInput): string | undefined {
  const clean = posix.normalize(path);
  const known: readonly (readonly [string, string])[] = [
    [visible.allocDir, 'alloc'],
    [visible.taskDir, `${taskName}/local`],
    [visible.secretsDir, `${taskName}/secrets`],
    [allocPath, ''],
  ];
  const [from, to] = known.find(([dir]) => clean === dir || clean.startsWith(`${dir}/`)) ?? [];
  if (from === undefined && clean.startsWith('/')) return undefined;
  const inside = posix.normalize(
    from === undefined ? `${taskName}/${clean}` : posix.join(to ?? '', clean.slice(from.length)),
  );
  return [`${taskName}/`, 'alloc/'].some((start) => inside.startsWith(start))
    ? followSharedMount(inside, taskName, visible)
    : undefined;
}
