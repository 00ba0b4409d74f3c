// SPDX-License-Identifier: MPL-2.0
// Reports a full or almost full allocation directory as a condition, so that the scheduler avoids the node.

import { type Conditions, type FileSystemUsage, shellQuote } from '#base';
import { pressuresOf } from './eviction-plan.ts';

/** Available bytes below which no allocation can start. */
const fullBytes = 1024 * 1024;
/** Number of consecutive better checks after which the condition improves. Each change is a write on the servers. */
const calmChecks = 3;

const id = 'alloc-disk';
const levels = [undefined, 'pressure', 'failure'] as const;

/**
 * Returns the function that takes each check of the file system, raises or clears the condition, and returns whether it
 * is raised.
 */
export function diskConditionReporter(
  allocDir: string,
  conditions: Conditions,
): (disk: FileSystemUsage | undefined) => boolean {
  let reported = 0;
  let better = 0;
  return (disk) => {
    const level = disk ? levelOf(disk) : 0;
    better = level < reported ? better + 1 : 0;
    if (level < reported && better < calmChecks) return true;
    [reported, better] = [level, 0];
    const kind = levels[level];
    if (!kind) {
      conditions.clear(id);
      return false;
    }
    const lacksInodes = disk !== undefined && pressuresOf(disk)[0]?.resource === 'inodes';
    conditions.raise({
      id,
      kind,
      what: `the disk of ${allocDir} is ${kind === 'pressure' ? 'almost ' : ''}${lacksInodes ? 'out of inodes' : 'full'}`,
      fix: 'delete files or enlarge the disk',
      command: `df -h${lacksInodes ? 'i' : ''} ${shellQuote(allocDir)}`,
    });
    return true;
  };
}

function levelOf(disk: FileSystemUsage): number {
  const pressures = pressuresOf(disk);
  if (pressures.some(({ resource, free }) => free < (resource === 'bytes' ? fullBytes : 1))) return 2;
  return Math.min(1, pressures.length);
}
