// SPDX-License-Identifier: MPL-2.0

import type { TaskDrivers } from '../../options.ts';
import { needsTraversal } from '../../task/alloc-dir.ts';
import { confinedId } from '../../task/confined-account.ts';
import type { AllocHook } from '../alloc-hook.ts';

/** Allocation hook that creates the allocation's directories, and removes its secrets when it finishes. */
export const allocDirHook = ({ drivers }: { readonly drivers: TaskDrivers }): AllocHook => ({
  name: 'alloc_dir',
  prerun: async ({ dir, job, group, restored }) => {
    const tasks = group.Tasks ?? [];
    // Running tasks may have replaced their directories, which must not fail them. Each start builds what it needs.
    await (restored ? dir.buildRoot() : dir.build(tasks.map((task) => task.Name)));
    const seesHost = (driver: string): boolean =>
      drivers.names.includes(driver) && needsTraversal(drivers.get(driver));
    await dir.setTraversable(
      tasks.some((task) => seesHost(task.Driver)),
      confinedId(job, group),
    );
    return {};
  },
  // Secrets must not outlive the tasks.
  postrun: async ({ dir, group }) => {
    await dir.dropSecrets((group.Tasks ?? []).map((task) => task.Name));
  },
});
