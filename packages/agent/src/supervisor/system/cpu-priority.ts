// SPDX-License-Identifier: MPL-2.0
// CPU priority for the agent and its etcd, so that busy tasks can't make them miss a lease renewal or a heartbeat. It is a
// cgroup's weight, because a nice value counts only within one cgroup or session, and tasks have their own. Under systemd,
// the agent's unit sets the weight.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findCgroups } from './cgroup.ts';

/** The cgroup of an agent that no service manager has placed. */
const agentCgroup = '/serai-agent';
/** The agent's weight, as a multiple of the kernel's default. */
const weightFactor = 10;

/** A process's place in the hierarchy that has the CPU controller. */
interface CpuCgroup {
  readonly mount: string;
  readonly path: string;
  readonly isLegacy: boolean;
}

function cpuCgroupOf(procDir: string): CpuCgroup | undefined {
  if (!existsSync(join(procDir, 'cgroup'))) return undefined;
  const { root, legacy } = findCgroups(readFileSync(join(procDir, 'mountinfo'), 'utf8'), '');
  const isLegacy = legacy?.has('cpu') === true;
  const line = isLegacy ? /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m : /^0::(.*)$/m;
  const path = line.exec(readFileSync(join(procDir, 'cgroup'), 'utf8'))?.[1];
  const mount = legacy?.get('cpu') ?? root;
  return mount === undefined || path === undefined ? undefined : { mount, path, isLegacy };
}

/**
 * Moves this process from the root cgroup to one with a higher CPU weight. It never leaves another cgroup, whose owner may
 * track or limit it. @throws without permission, or if the kernel has no CPU controller
 */
export function raiseCpuPriority(procDir = '/proc/self'): void {
  const own = cpuCgroupOf(procDir);
  if (own?.path !== '/') return;
  if (!own.isLegacy) {
    // The real root has no type. In a container's root, the controller would make the tasks' cgroups invalid.
    if (existsSync(join(own.mount, 'cgroup.type'))) return;
    writeFileSync(join(own.mount, 'cgroup.subtree_control'), '+cpu');
  }
  const directory = join(own.mount, agentCgroup);
  if (!existsSync(directory)) mkdirSync(directory, 0o755);
  const [file, normal] = own.isLegacy ? ['cpu.shares', 1_024] : ['cpu.weight', 100];
  writeFileSync(join(directory, file), String(normal * weightFactor));
  writeFileSync(join(directory, 'cgroup.procs'), String(process.pid));
}

/** Returns the cgroup in which a child loses this process's CPU priority, or undefined if it needs no move. */
export function normalPriorityCgroup(procDir = '/proc/self'): string | undefined {
  const own = cpuCgroupOf(procDir);
  return own?.path === agentCgroup ? own.mount : undefined;
}
