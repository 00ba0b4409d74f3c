// SPDX-License-Identifier: MPL-2.0
// A dump that was restored while its job was stopped, and that is loaded when the job next starts. Pure.

import {
  allocVolumeUses,
  canLoadDump,
  deferredDump,
  isTerminal,
  isUseOf,
  type VolumeUse,
  volumeState,
} from '#model';
import {
  activeRelocation,
  type BackupSourceRow,
  type RecordedBackup,
  type StateReader,
  volumeNodeId,
} from '#state';
import { siblingsOf } from '../volumes/replicas/replica-set.ts';
import { groupsUsing, type Source, sourceOf, type UsingGroup } from '../volumes/sources.ts';

const hasLoader = (uses: readonly VolumeUse[], row: BackupSourceRow, dump?: RecordedBackup): boolean =>
  uses.some((use) => canLoadDump(use, row, dump));
const hasInstances = ({ group }: UsingGroup): boolean => group.Count > 0;
/** Returns the groups that use a volume, except one-off runs: they have a `backup` block, but run another command. */
const lastingGroups = (state: StateReader, row: BackupSourceRow): UsingGroup[] =>
  groupsUsing(state, row).filter(({ job }) => !job.OneOff);

/** Whether a volume or one of its replicas has a deferred dump, and so nothing to back up until its job starts. */
export const awaitsJob = (state: StateReader, { row }: Source): boolean =>
  [row, ...siblingsOf(state, row)].some(deferredDump);

/** Returns a group that should be running, and that can load a dump into a volume. */
export const dumpLoader = (state: StateReader, row: BackupSourceRow): UsingGroup | undefined =>
  lastingGroups(state, row).find(({ group, index, uses }) => index < group.Count && hasLoader(uses, row));

/** Whether jobs would write to a volume although none of them can load this dump. */
export function lacksRestoreCommand(state: StateReader, row: BackupSourceRow, dump: RecordedBackup): boolean {
  const groups = lastingGroups(state, row);
  return (
    groups.filter(hasInstances).some(({ uses }) => uses.some(({ readOnly }) => !readOnly)) &&
    !groups.some(({ uses }) => hasLoader(uses, row, dump))
  );
}

/** Returns the uses of a volume by running tasks, except those of one-off runs. */
export const runningUses = (state: StateReader, row: BackupSourceRow): VolumeUse[] =>
  sourceOf(state, row)
    .users.filter((alloc) => !isTerminal(alloc) && alloc.Job && !alloc.Job.OneOff)
    .flatMap((alloc) =>
      allocVolumeUses(alloc).filter(
        (use) => isUseOf(use, row) && alloc.TaskStates?.[use.task.Name]?.State === 'running',
      ),
    );

/** Whether a task runs that can load a dump into a volume. */
export const isLoaderRunning = (state: StateReader, row: BackupSourceRow, dump?: RecordedBackup): boolean =>
  hasLoader(runningUses(state, row), row, dump);

/** Returns a volume if it has a deferred dump, its node is ready, and no move or restore is under way. */
export function loadableVolume(state: StateReader, id: string): BackupSourceRow | undefined {
  const row = state.get('backupSources', id);
  if (!row || !deferredDump(row) || activeRelocation(state, id)) return undefined;
  return state.node(volumeNodeId(state, row))?.Status === 'ready' ? row : undefined;
}

/** Whether to load a volume's deferred dump now: the task that loads it runs, and any backoff has passed. */
export function isLoadDue(state: StateReader, id: string, nowMs: number): boolean {
  const row = loadableVolume(state, id);
  if (!row || !isLoaderRunning(state, row) || !dumpLoader(state, row)) return false;
  return nowMs >= (volumeState(row).deferral?.Failure?.RetryMs ?? 0);
}
