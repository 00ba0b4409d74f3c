// SPDX-License-Identifier: MPL-2.0
// Finds the tasks on this node that use some volumes.

import type { OrderedVolume, TaskBackup } from '@serai/api';
import { allocVolumeUses, backupBlockOf, isUseOf } from '#model';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import type { TaskRunner } from '../task-runner/task-runner.ts';

/** The parts of an allocation's runner that backups use. */
export interface BackedUpAlloc extends Pick<AllocRunner, 'id' | 'alloc' | 'isOver'> {
  readonly tasks: ReadonlyMap<
    string,
    Pick<
      TaskRunner,
      | 'name'
      | 'state'
      | 'isRunning'
      | 'isFrozen'
      | 'freezer'
      | 'restart'
      | 'exec'
      | 'addEvent'
      | 'redact'
      | 'saveOutput'
      | 'startScratch'
    >
  >;
}

/** A task that uses a volume. */
export interface VolumeTask {
  readonly runner: BackedUpAlloc;
  readonly task: NonNullable<ReturnType<BackedUpAlloc['tasks']['get']>>;
  readonly writes: boolean;
  readonly block: TaskBackup | undefined;
}

/** Returns the tasks of unfinished allocations, of any namespace, that use one of the volumes. */
export function tasksUsing(
  runners: readonly BackedUpAlloc[],
  volumes: readonly Pick<OrderedVolume, 'Kind' | 'Name'>[],
): VolumeTask[] {
  return runners
    .filter(({ isOver }) => !isOver)
    .flatMap((runner) => {
      const uses = allocVolumeUses(runner.alloc).filter((use) =>
        volumes.some((volume) => isUseOf(use, volume)),
      );
      return [...Map.groupBy(uses, (use) => use.task.Name)].flatMap(([name, own]): VolumeTask[] => {
        const task = runner.tasks.get(name);
        const writes = own.some(({ readOnly }) => !readOnly);
        return task ? [{ runner, task, writes, block: own.map(backupBlockOf).find(Boolean) }] : [];
      });
    });
}
