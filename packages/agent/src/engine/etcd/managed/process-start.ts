// SPDX-License-Identifier: MPL-2.0
// Identifies a process by PID and start time, since the kernel reuses PIDs.

import { readFileSync } from 'node:fs';

/** Returns a process's start time in clock ticks since boot, or undefined if it does not exist or is a zombie. */
export function startTicksOf(pid: number): string | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The name in parentheses may contain anything.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return fields[0] === 'Z' || fields[0] === 'X' ? undefined : fields[19];
  } catch {
    return undefined;
  }
}
