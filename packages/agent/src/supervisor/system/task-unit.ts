// SPDX-License-Identifier: MPL-2.0
// The systemd unit that owns what outlives the agent: task supervisors and proxies. Left in the agent's own unit or in a
// login session, they would be reported as leftovers at each restart, and killed without notice at shutdown.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { defaultCgroupParent, findCgroups } from './cgroup.ts';
import { normalPriorityCgroup } from './cpu-priority.ts';
import { descendantsOf } from './proc.ts';

/** Name of the unit. It runs in the slice of the tasks' cgroups, and keeps their controllers enabled. */
export const taskUnit = 'serai-tasks.service';

/** Maximum number of descendants that move with a process. A proxy has one or two workers. */
const maxMovedDescendants = 16;

/** Returns the unit's cgroup in each hierarchy with which systemd tracks or weights processes. Empty unless it is active. */
function taskUnitCgroups(): string[] {
  if (process.getuid?.() !== 0 || !existsSync('/run/systemd/system')) return [];
  const { root, legacy } = findCgroups(readFileSync('/proc/self/mountinfo', 'utf8'), defaultCgroupParent);
  return [root, legacy?.get('name=systemd'), legacy?.get('cpu')]
    .filter((slice) => slice !== undefined)
    .map((slice) => join(slice, taskUnit))
    .filter((path) => existsSync(path));
}

/** Whether systemd manages the tasks' slice for this agent, so that containers can join it. */
export const hasTaskUnit = (): boolean => taskUnitCgroups().length > 0;

/** Moves a process and its descendants out of the agent's CPU priority, and into the unit if that is active. */
export function moveToTaskUnit(pid: number): void {
  const normal = process.getuid?.() === 0 ? normalPriorityCgroup() : undefined;
  for (const cgroup of [normal ?? [], taskUnitCgroups()].flat()) {
    const move = (each: number): void => {
      try {
        writeFileSync(join(cgroup, 'cgroup.procs'), String(each));
      } catch (error) {
        // Keeping the agent's priority is better than not starting.
        if (cgroup !== normal && (error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
      }
    };
    // The parent first: children that it starts from then on are in the unit already.
    move(pid);
    descendantsOf(pid, maxMovedDescendants).forEach(move);
  }
}
