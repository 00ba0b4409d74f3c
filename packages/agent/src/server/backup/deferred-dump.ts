// SPDX-License-Identifier: MPL-2.0
// A dump that was restored while its job was stopped, and that is loaded when the job next starts. Pure.

import {
  allocVolumeUses,
  backupBlockOf,
  deferredDump,
  isOneOffJob,
  isTerminal,
  isUseOf,
  type VolumeUse,
  volumeState,
} from '#model';
import { activeRelocation, type BackupSourceRow, type StateReader } from '#state';
import { siblingsOf } from '../volumes/replicas/replica-set.ts';
import { groupsUsing, type Source, sourceOf, type UsingGroup } from '../volumes/sources.ts';

const loads = (use: VolumeUse): boolean => backupBlockOf(use)?.Mode === 'dump';
const isWanted = ({ group }: UsingGroup): boolean => group.Count > 0;
/** A one-off run keeps its task's `backup` block, but runs another command. */
const lastingGroups = (state: StateReader, row: BackupSourceRow): UsingGroup[] =>
  groupsUsing(state, row).filter(({ job }) => !isOneOffJob(job));

/** Whether a volume has nothing to back up until its job starts. */
export const awaitsJob = (state: StateReader, { row }: Source): boolean =>
  [row, ...siblingsOf(state, row)].some(deferredDump);

/** Returns a group that should be running, and that can load a dump into a volume. */
export const dumpLoader = (state: StateReader, row: BackupSourceRow): UsingGroup | undefined =>
  lastingGroups(state, row).find(({ group, index, uses }) => index < group.Count && uses.some(loads));

/** Whether jobs would write to a volume although none of them can load a dump. */
export function lacksRestoreCommand(state: StateReader, row: BackupSourceRow): boolean {
  const groups = lastingGroups(state, row);
  return (
    groups.filter(isWanted).some(({ uses }) => uses.some(({ readOnly }) => !readOnly)) &&
    !groups.some(({ uses }) => uses.some(loads))
  );
}

/** Returns the uses of a volume by running tasks, except those of one-off runs. */
export const runningUses = (state: StateReader, row: BackupSourceRow): VolumeUse[] =>
  sourceOf(state, row)
    .users.filter((alloc) => !isTerminal(alloc) && alloc.Job && !isOneOffJob(alloc.Job))
    .flatMap((alloc) =>
      allocVolumeUses(alloc).filter(
        (use) => isUseOf(use, row) && alloc.TaskStates?.[use.task.Name]?.State === 'running',
      ),
    );

/** Whether a task runs that can load a dump into a volume. */
export const isLoaderRunning = (state: StateReader, row: BackupSourceRow): boolean =>
  runningUses(state, row).some(loads);

/**
 * Returns what is due for a deferred dump. A leader of 0.4.0 may have started a job that writes without it. Then it is
 * given up, since a later load would destroy those writes.
 */
export function dueDumpAction(state: StateReader, id: string, nowMs: number): 'load' | 'give-up' | undefined {
  const row = state.get('backupSources', id);
  if (!row || !deferredDump(row)) return undefined;
  if (activeRelocation(state, id) || state.node(sourceOf(state, row).nodeId)?.Status !== 'ready')
    return undefined;
  const running = runningUses(state, row);
  if (running.some(loads) && dumpLoader(state, row))
    return nowMs < (volumeState(row).deferral?.Failure?.RetryMs ?? 0) ? undefined : 'load';
  return running.some(({ readOnly }) => !readOnly) && lacksRestoreCommand(state, row) ? 'give-up' : undefined;
}
