// SPDX-License-Identifier: MPL-2.0
// Validates a task's `backup` block.

import { second, type Task, type TaskGroup, type TaskVolumeBackup } from '@serai/api';
import { backupRecipes, isCustomCommand } from '../../backup-recipes.ts';
import { backupModes, declaredVolumes } from '../../volume-use.ts';
import { type ErrorList, quote } from '../error-list.ts';

/** Maximum `max_pause` of a task's `backup` block, in milliseconds. A job with a longer one is rejected. */
const maxBackupPauseMs = 3_600_000;

/** Adds the errors of a task's `backup` block. */
export function validateBackup(errors: ErrorList, task: Task, group: TaskGroup): void {
  if (!task.Backup) return;
  const nested = task.Backup.ForVolumes ?? [];
  const blocks = [task.Backup, ...nested];
  errors.addIf(
    nested.some(({ Volume }) => Volume === '') ||
      new Set(blocks.map(({ Volume }) => Volume)).size < blocks.length,
    'each backup for_volume block must name another volume',
  );
  for (const block of blocks) validateBlock(errors, block, { task, group });
}

function validateBlock(
  errors: ErrorList,
  block: TaskVolumeBackup,
  { task, group }: { readonly task: Task; readonly group: TaskGroup },
): void {
  const { Mode, Volume, MaxPause, DumpCommand, RestoreCommand, Recipe, Interval, StallTimeout } = block;
  if (Recipe) {
    errors.addIf(
      !backupRecipes.includes(Recipe),
      `backup recipe ${quote(Recipe)} must be one of ${backupRecipes.join(', ')}`,
    );
    errors.addIf(
      Mode !== 'dump' || isCustomCommand(DumpCommand) !== isCustomCommand(RestoreCommand),
      'a backup recipe sets mode, dump_command and restore_command: leave them out, or set both commands',
    );
  }
  if (Interval) errors.addIf(Interval < 60 * second, 'backup interval must be at least 1m');
  if (StallTimeout)
    errors.addIf(
      StallTimeout < second || Mode !== 'dump',
      'backup stall_timeout must be at least 1s, and needs a recipe or a dump_command',
    );
  const commands = [DumpCommand, RestoreCommand].filter((command) => command?.[0]).length;
  const written = new Set(
    declaredVolumes(group)
      .filter((use) => use.task.Name === task.Name && !use.readOnly)
      .map(({ label }) => label),
  );
  errors.addIf(
    Mode !== '' && !backupModes.includes(Mode),
    `backup mode ${quote(Mode)} must be one of ${backupModes.join(', ')}`,
  );
  errors.addIf(
    MaxPause < second || MaxPause > maxBackupPauseMs * 1e6,
    'backup max_pause must be between 1s and 1h',
  );
  errors.addIf(
    !Recipe && Mode === 'dump' && commands < 2,
    'backup mode "dump" needs both dump_command and restore_command',
  );
  errors.addIf(
    !Recipe && Mode !== 'dump' && commands > 0,
    'dump_command and restore_command need backup mode "dump"',
  );
  errors.addIf(
    Mode === 'dump' && task.Driver === 'qemu',
    'backup mode "dump" is not supported by the qemu driver, which cannot run commands in a task',
  );
  errors.addIf(
    written.size === 0 && !group.KeepImageVolumes,
    'backup has no effect, because the task writes to no host volume or local Docker volume',
  );
  errors.addIf(
    written.size > 0 && Volume !== '' && !written.has(Volume),
    `backup volume ${quote(Volume)} must be one that the task writes to: ${[...written].join(', ')}`,
  );
  errors.addIf(
    Mode === 'dump' && Volume === '' && written.size > 1,
    'backup mode "dump" needs "volume", because the task writes to several',
  );
}
