// SPDX-License-Identifier: MPL-2.0
// Identifies a process despite PID reuse, by its start time and the boot ID.

import { readFileSync } from 'node:fs';

/** Returns `<start time in ticks> <boot ID>` for a PID, or undefined if the process is gone or a zombie. */
export function processIdentity(pid: number): string | undefined {
  const stat = readOrEmpty(`/proc/${pid}/stat`);
  // The name in parentheses may contain anything.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const state = fields[0] ?? '';
  const started = fields[19];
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
