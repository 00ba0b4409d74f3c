// SPDX-License-Identifier: MPL-2.0
// Finds the tasks on this node that use some volumes.

import { posix } from 'node:path';
import { make, type OrderedVolume, TaskBackup } from '@serai/api';
import { allocVolumeUses, backupBlockOf, isUseOf, runsDatabase, type VolumeUse } from '#model';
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
      | 'env'
      | 'isRunning'
      | 'isFrozen'
      | 'freezer'
      | 'restart'
      | 'exec'
      | 'inspectImage'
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
  /** Whether `block` has the recipe of the volume's database, and is not the job's. */
  readonly isImplied?: boolean;
}

type UsedVolume = Pick<OrderedVolume, 'Kind' | 'Name' | 'Database'>;

/** Returns the fields of a task that has a recipe although its job names none. */
export const impliedRecipe = (Recipe: string): Pick<VolumeTask, 'block' | 'isImplied'> => ({
  block: make(TaskBackup, { Mode: 'dump', Recipe }),
  isImplied: true,
});

function blockOf(
  uses: readonly VolumeUse[],
  volumes: readonly UsedVolume[],
): Pick<VolumeTask, 'block' | 'isImplied'> {
  const block = uses.map(backupBlockOf).find(Boolean);
  const database = volumes.find(({ Database }) => uses.some((use) => runsDatabase(use, Database)))?.Database;
  return database && block?.Mode !== 'dump' ? impliedRecipe(database.Recipe) : { block };
}

/** Returns the tasks of unfinished allocations, of any namespace, that use one of the volumes. */
export function tasksUsing(runners: readonly BackedUpAlloc[], volumes: readonly UsedVolume[]): VolumeTask[] {
  return runners
    .filter(({ isOver }) => !isOver)
    .flatMap((runner) => {
      const uses = allocVolumeUses(runner.alloc).filter((use) =>
        volumes.some((volume) => isUseOf(use, volume)),
      );
      return [...Map.groupBy(uses, (use) => use.task.Name)].flatMap(([name, own]): VolumeTask[] => {
        const task = runner.tasks.get(name);
        const writes = own.some(({ readOnly }) => !readOnly);
        return task ? [{ runner, task, writes, ...blockOf(own, volumes) }] : [];
      });
    });
}

/** Returns the innermost of a task's volume mounts that holds a directory, with its path and a trailing slash. */
export function mountOf(
  { runner, task }: VolumeTask,
  directory: string,
): { readonly use: VolumeUse; readonly prefix: string } | undefined {
  return allocVolumeUses(runner.alloc)
    .filter((use) => use.task.Name === task.name)
    .flatMap((use) => use.targets.map((target) => ({ use, prefix: posix.join('/', target, '/') })))
    .filter(({ prefix }) => `${directory}/`.startsWith(prefix))
    .sort((a, b) => b.prefix.length - a.prefix.length)[0];
}
