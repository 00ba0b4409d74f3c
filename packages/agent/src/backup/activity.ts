// SPDX-License-Identifier: MPL-2.0
// Tells a process that works from one that waits, by the kernel's counters. restic prints its status even while it hangs.

import { readFileSync } from 'node:fs';
import type { Clock, Timer } from '#base';

const sampleMs = 1_000;
/** What a process must do between two samples to count as working. Status lines and timers stay below it. */
const minActivity = { bytes: 8_192, cpuTicks: 5 };

function ioAndCpuCounters(pid: number): typeof minActivity | undefined {
  try {
    const io = readFileSync(`/proc/${pid}/io`, 'utf8').matchAll(/^(?:rchar|wchar|read_bytes): (\d+)/gm);
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const [user, system] = stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .slice(11);
    const bytes = io.reduce((sum, [, count]) => sum + Number(count), 0);
    return { bytes, cpuTicks: Number(user) + Number(system) };
  } catch {
    return undefined;
  }
}

function childPids(pid: number): readonly string[] {
  try {
    return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
  } catch {
    return [];
  }
}

/** Sums the I/O bytes and CPU ticks of a process and its descendants. Returns undefined if they can't be read. */
function treeCountersOf(pid: number): typeof minActivity | undefined {
  const sum = ioAndCpuCounters(pid);
  if (!sum) return undefined;
  for (const child of childPids(pid)) {
    const counters = treeCountersOf(Number(child));
    sum.bytes += counters?.bytes ?? 0;
    sum.cpuTicks += counters?.cpuTicks ?? 0;
  }
  return sum;
}

/** Reports every second for how many milliseconds a process has done nothing, unless `isExcused` says otherwise. */
export function watchActivity(
  pid: number,
  { clock, isExcused }: { readonly clock: Clock; readonly isExcused: () => boolean },
  onIdle: (idleMs: number) => void,
): Timer {
  let before = { bytes: 0, cpuTicks: 0 };
  let idleMs = 0;
  return clock.every(sampleMs, () => {
    const now = treeCountersOf(pid);
    if (!now) return;
    const hasWorked =
      now.bytes - before.bytes >= minActivity.bytes || now.cpuTicks - before.cpuTicks >= minActivity.cpuTicks;
    before = now;
    idleMs = isExcused() || hasWorked ? 0 : idleMs + sampleMs;
    onIdle(idleMs);
  });
}
