// SPDX-License-Identifier: MPL-2.0
// Which process a number means: the kernel gives numbers again, but not together with the same start time and boot.

import { readFileSync } from 'node:fs';

/** `<start time in ticks since boot> <boot id>`; undefined when there is no such process, or only its remains. */
export function processIdentity(pid: number): string | undefined {
  const stat = readOrEmpty(`/proc/${pid}/stat`);
  // The name in parentheses may contain anything.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [state, started] = [fields[0] ?? '', fields[19]];
  if (started === undefined || state === 'Z' || state === 'X') return undefined;
  return `${started} ${readOrEmpty('/proc/sys/kernel/random/boot_id').trim()}`;
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}
