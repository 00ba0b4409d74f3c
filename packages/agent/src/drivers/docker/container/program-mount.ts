// SPDX-License-Identifier: MPL-2.0
// Mounts one of Serai's native programs into a container.

import { chmod, copyFile, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Mount, TaskPaths } from '../../contract.ts';

/** Copies a binary to a task's state directory, and returns the read-only mount of that copy at `target`. */
export async function programMount(binary: string, target: string, { stateDir }: TaskPaths): Promise<Mount> {
  // The engine may not see the installation, such as when the agent runs in a container.
  const source = join(stateDir, basename(target));
  await rm(source, { force: true });
  await copyFile(binary, source);
  await chmod(source, 0o555);
  return { source, target, readOnly: true, propagation: 'private', isGenerated: true };
}
