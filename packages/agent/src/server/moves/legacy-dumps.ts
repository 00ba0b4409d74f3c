// SPDX-License-Identifier: MPL-2.0
// A leader of 0.4.0 knows no deferred dumps, and may start a job that writes to their volume without loading them.

import { must } from '#base';
import { deferredDump } from '#model';
import { type StateReader, updateBackupSource } from '#state';
import type { BackupContext } from '../backup/context.ts';
import { lacksRestoreCommand, loadableVolume, runningUses } from '../backup/deferred-dump.ts';
import { writeIf } from '../backup/writes.ts';
import { volumeRow } from './transfer.ts';

/** Gives up a deferred dump if a job that can't load it writes to its volume. A load would destroy those writes. */
export async function abandonOverwrittenDump(context: BackupContext, id: string): Promise<void> {
  const isOverwritten = (state: StateReader): boolean => {
    const row = loadableVolume(state, id);
    if (!row) return false;
    return runningUses(state, row).some(({ readOnly }) => !readOnly) && lacksRestoreCommand(state, row);
  };
  await writeIf(context, isOverwritten, (tx, { nowMs }) => {
    const row = volumeRow(tx, id);
    const Backup = must(deferredDump(row), 'deferred dump');
    updateBackupSource(tx, row, { DeferredDump: { Backup, EndedMs: nowMs } });
  });
}
