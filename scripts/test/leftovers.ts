// SPDX-License-Identifier: MPL-2.0
// Removes what agents keep outside their data directories for their next start, which a test's agent never has.

import { globSync } from 'node:fs';
import { readFile, rm, rmdir } from 'node:fs/promises';

const sharedMemory = (): string[] => globSync(`/dev/shm/serai-${'[0-9a-f]'.repeat(16)}`);
const taskCgroups = (): string[] => globSync('/sys/fs/cgroup/{,*/}serai.slice/task-*');

/** Whether an agent or another test run may own some of them. */
async function isMachineShared(): Promise<boolean> {
  for (const file of globSync('/proc/[0-9]*/cmdline')) {
    const line = await readFile(file, 'utf8').catch(() => '');
    if (/\0agent\0|\/test-entries-/.test(line)) return true;
  }
  return false;
}

/** Returns a function that removes what has appeared since this call. */
export function trackLeftovers(): () => Promise<void> {
  const before = new Set([...sharedMemory(), ...taskCgroups()]);
  const isNew = (path: string): boolean => !before.has(path);
  return async () => {
    if (await isMachineShared()) return;
    // Those of other users stay, and so do cgroups with processes.
    await Promise.allSettled([
      ...sharedMemory()
        .filter(isNew)
        .map((path) => rm(path, { recursive: true })),
      ...taskCgroups()
        .filter(isNew)
        .map((path) => rmdir(path)),
    ]);
  };
}
