// SPDX-License-Identifier: MPL-2.0
// Finds the processes in the cgroup that a Nomad client created for a task.

import { readdirSync, readFileSync } from 'node:fs';

/**
 * Returns the PIDs of the processes in a cgroup with this name, in any hierarchy. Nomad names a task's cgroup
 * `<allocation>.<task>`, and appends `.scope` with cgroup v2.
 */
export function processesOfCgroup(name: string, procDir = '/proc'): number[] {
  const isMember = (pid: string): boolean => {
    try {
      const lines = readFileSync(`${procDir}/${pid}/cgroup`, 'utf8').split('\n');
      return lines.some((line) => line.endsWith(line.startsWith('0::') ? `/${name}.scope` : `/${name}`));
    } catch {
      // It has exited.
      return false;
    }
  };
  return readdirSync(procDir)
    .filter((entry) => /^\d+$/.test(entry) && isMember(entry))
    .map(Number);
}
