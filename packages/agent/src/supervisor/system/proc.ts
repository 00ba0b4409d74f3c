// SPDX-License-Identifier: MPL-2.0
// Reads process information from /proc. The reads are synchronous on purpose: they take microseconds, while the thread
// pool would add about a hundred.

import { readdirSync, readFileSync } from 'node:fs';

/** USER_HZ: ticks per second in /proc, 100 on every Linux that Node runs on. */
export const ticksPerSecond = 100;

/** The fields of /proc/<pid>/stat that Serai uses. */
export interface ProcStat {
  readonly pid: number;
  /** R, S, D, Z, … */
  readonly state: string;
  readonly parent: number;
  readonly session: number;
  readonly userTicks: number;
  readonly systemTicks: number;
  /** CPU time of children that have exited and were reaped. */
  readonly childUserTicks: number;
  readonly childSystemTicks: number;
  readonly startTicks: number;
  readonly rssPages: number;
}

/** Parses /proc/<pid>/stat. Returns undefined if the text is malformed. */
export function parseStat(text: string): ProcStat | undefined {
  // The name in parentheses may contain anything, even ") ".
  const at = text.lastIndexOf(')');
  if (at < 0) return undefined;
  const fields = text.slice(at + 2).split(' ');
  const numbers = fields.map(Number);
  const field = (number: number): number => numbers[number - 3] ?? 0;
  if (fields.length < 22) return undefined;
  return {
    pid: Number.parseInt(text, 10),
    state: fields[0] ?? '',
    parent: field(4),
    session: field(6),
    userTicks: field(14),
    systemTicks: field(15),
    childUserTicks: field(16),
    childSystemTicks: field(17),
    startTicks: field(22),
    rssPages: field(24),
  };
}

/** Reads /proc/<pid>/stat. Returns undefined if there is no such process. */
export function readStat(pid: number): ProcStat | undefined {
  return parseStat(readOrEmpty(`/proc/${pid}/stat`));
}

/** Returns the name of a process's program, or '' if there is no such process. */
export const readName = (pid: number): string => readOrEmpty(`/proc/${pid}/comm`).trimEnd();

/** Whether the process with this PID and start time is still running. A zombie is not. */
export function isRunning(pid: number, startTicks: number): boolean {
  const stat = readStat(pid);
  return stat !== undefined && stat.startTicks === startTicks && stat.state !== 'Z' && stat.state !== 'X';
}

/** Returns the PIDs of the children of all of a process's threads. */
export function childrenOf(pid: number): number[] {
  return listOrEmpty(`/proc/${pid}/task`).flatMap((thread) =>
    readOrEmpty(`/proc/${pid}/task/${thread}/children`).split(' ').filter(Boolean).map(Number),
  );
}

/** Returns the PIDs of up to `limit` descendants of a process. */
export function descendantsOf(pid: number, limit: number): number[] {
  const found: number[] = [];
  const queue = [pid];
  for (let next = queue.shift(); next !== undefined && found.length < limit; next = queue.shift()) {
    const children = childrenOf(next);
    found.push(...children);
    queue.push(...children);
  }
  return found.slice(0, limit);
}

/**
 * Returns the live processes of a Unix session (see setsid(2)). It scans every process on the host, so use it
 * sparingly.
 */
export function processesOfSession(session: number): ProcStat[] {
  return listOrEmpty('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((name) => readStat(Number(name)))
    .filter((stat) => stat !== undefined)
    .filter((stat) => stat.session === session && stat.state !== 'Z');
}

let bootId = '';

/** Returns the kernel's boot ID. PIDs and start times are valid only within one boot. */
export function readBootId(): string {
  bootId ||= readOrEmpty('/proc/sys/kernel/random/boot_id').trim();
  return bootId;
}

/** Returns the memory page size from the auxiliary vector (AT_PAGESZ), since Node does not expose it. */
export function readPageBytes(): number {
  try {
    const vector = readFileSync('/proc/self/auxv');
    for (let at = 0; at + 16 <= vector.length; at += 16)
      if (vector.readUInt32LE(at) === 6) return vector.readUInt32LE(at + 8);
  } catch {
    // Fall back to the usual size.
  }
  return 4096;
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}

function listOrEmpty(path: string): string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}
