// SPDX-License-Identifier: MPL-2.0
// Checks the mount sources inside an allocation's directory before the daemon, which runs as root, follows them: a task
// can leave a symbolic link where its next start mounts something.

import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { AppError, SafeDir } from '#base';
import { isTimeZonePath } from '#model';
import type { TaskPaths } from '../../contract.ts';
import type { BindMount } from './mounts.ts';

/** Mode of a source directory that is created because it is missing. */
const directoryMode = 0o777;

/**
 * Verifies the bind mount sources inside an allocation's directory.
 * @throws AppError `denied` if a path contains a symlink, or `not-found`
 */
export async function checkMountSources(binds: readonly BindMount[], paths: TaskPaths): Promise<void> {
  const allocDir = new SafeDir(dirname(paths.sharedDir));
  for (const { inside, create, source } of binds) {
    if (inside === undefined) continue;
    if (!(await allocDir.exists(inside))) {
      if (!create) throw new AppError('not-found', `there is nothing to mount at ${JSON.stringify(source)}`);
      await allocDir.mkdir(inside, { recursive: true, mode: directoryMode });
    }
    const { kind } = await allocDir.stat(inside);
    if (kind === 'symlink')
      throw new AppError('denied', `${JSON.stringify(inside)} is a symbolic link, which is not mounted`);
  }
}

/** Leaves out the time zone files that the node lacks, as many distributions do /etc/timezone. */
export function withoutMissingTimeZones(
  binds: readonly BindMount[],
  report: (text: string) => void,
): BindMount[] {
  const missing = binds.filter(
    ({ source, create }) => !create && isTimeZonePath(source) && !existsSync(source),
  );
  for (const { source } of missing) report(`${source} is not mounted, since this node does not have it`);
  return binds.filter((bind) => !missing.includes(bind));
}
