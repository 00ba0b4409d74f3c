// SPDX-License-Identifier: MPL-2.0
// Finds the processes that belong to a directory: agents, supervisors and tasks have it in their arguments, environment
// or working directory. This lets a test find exactly the processes that it leaked.

import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

export interface Found {
  readonly pid: number;
  readonly command: string;
}

export function processesOf(directory: string): readonly Found[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .filter((name) => facts(name).includes(directory))
    .map((name) => ({
      pid: Number(name),
      command: read(`/proc/${name}/cmdline`).replaceAll('\0', ' ').trim(),
    }));
}

function facts(pid: string): string {
  // A zombie has already exited.
  if (/^State:\s+Z/m.test(read(`/proc/${pid}/status`))) return '';
  return [
    read(`/proc/${pid}/cmdline`),
    read(`/proc/${pid}/environ`),
    link(`/proc/${pid}/cwd`),
    link(`/proc/${pid}/exe`),
  ].join('\n');
}

/** Reads a file in /proc. Returns '' if the process has exited or belongs to another user. */
function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

function link(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return '';
  }
}

/** Returns a process's PID and start time, which identify it even if PIDs are reused. */
export function processIdentity(pid: number): string {
  const stat = read(`/proc/${pid}/stat`);
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return stat === '' ? '' : `${pid}@${fields[19]}`;
}

/** Number of 100 ms rounds to wait for the launcher process, which exits on its own shortly after its agent. */
const launcherRounds = 30;

/** Returns the directory's remaining processes after the launcher has exited. */
export async function leftBehind(directory: string): Promise<readonly Found[]> {
  for (let round = 0; ; round++) {
    const left = processesOf(directory);
    if (round === launcherRounds || left.every(({ command }) => !command.endsWith(' launcher'))) return left;
    await sleep(100);
  }
}

/** Kills the directory's remaining processes, and returns those that had to be killed. */
export async function endProcessesOf(directory: string): Promise<readonly Found[]> {
  const ended: Found[] = [];
  for (let round = 0; round < 50; round++) {
    const left = await leftBehind(directory);
    if (left.length === 0) return ended;
    for (const found of left) {
      ended.push(found);
      try {
        process.kill(found.pid, 'SIGKILL');
      } catch {
        // The process has already exited.
      }
    }
    await sleep(100);
  }
  throw new Error(`processes that do not end: ${JSON.stringify(processesOf(directory))}`);
}
