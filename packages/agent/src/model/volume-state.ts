// SPDX-License-Identifier: MPL-2.0
// Derives a volume's named state from its stored lifecycle fields. No other file reads those fields.

/** The failed attempts to fetch a deferred dump, and when the next one is due, in Unix milliseconds. */
interface FetchFailure {
  readonly Error: string;
  readonly Count: number;
  readonly RetryMs: number;
}

/** The lifecycle fields of a volume's record. Read them with `volumeState`. */
export interface VolumeLifecycle {
  readonly HeldBy: string;
  readonly IsIncomplete?: boolean;
  readonly IsOutdated?: boolean;
  readonly AwaitsDump: boolean;
  readonly DeferredDump?: {
    readonly Backup: string;
    readonly EndedMs: number;
    readonly Failure?: FetchFailure;
  } | null;
  readonly Backups: readonly { readonly ID: string; readonly IsOfRecipe?: boolean }[];
}

/** A volume's state. Its hold, files and dump change independently. */
interface VolumeState {
  /** The move or restore that keeps allocations off the volume, or ''. Only a rollback frees unusable files. */
  readonly heldBy: string;
  /**
   * - `incomplete`: a restore or move has replaced only some of them.
   * - `outdated`: another member of the replicated volume was restored, so this one must be rebuilt.
   */
  readonly files: 'usable' | 'incomplete' | 'outdated' | 'outdated-and-incomplete';
  /**
   * Unless it is `none`, a restore has emptied the volume for a database dump that is not loaded yet.
   * - `unloaded`: the restore is loading it, or has failed to.
   * - `deferred`: no job was running, so the servers load it when the job next starts.
   * - `deferral-ended`: that load has begun, has failed or was given up, or its backup is gone. No load is due.
   */
  readonly dump: 'none' | 'unloaded' | 'deferred' | 'deferral-ended';
  /** The backup that the last restore deferred, and when that ended, in Unix milliseconds, or 0. It outlasts the load. */
  readonly deferral: VolumeLifecycle['DeferredDump'];
}

/** Returns a volume's state. ARCHITECTURE.md has a diagram of the transitions. */
export const volumeState = (record: VolumeLifecycle): VolumeState => ({
  heldBy: record.HeldBy,
  files: filesState(record),
  dump: dumpState(record),
  deferral: record.DeferredDump,
});

function filesState({ IsIncomplete, IsOutdated }: VolumeLifecycle): VolumeState['files'] {
  if (IsOutdated) return IsIncomplete ? 'outdated-and-incomplete' : 'outdated';
  return IsIncomplete ? 'incomplete' : 'usable';
}

function dumpState({ AwaitsDump, DeferredDump, Backups }: VolumeLifecycle): VolumeState['dump'] {
  if (!AwaitsDump) return 'none';
  if (!DeferredDump) return 'unloaded';
  const canLoad = DeferredDump.EndedMs === 0 && Backups.some(({ ID }) => ID === DeferredDump.Backup);
  return canLoad ? 'deferred' : 'deferral-ended';
}

/** Whether a restore or move has replaced only some of a volume's files. */
export const hasIncompleteFiles = (record: VolumeLifecycle): boolean =>
  ['incomplete', 'outdated-and-incomplete'].includes(volumeState(record).files);

/** Whether a member of a replicated volume must be rebuilt because another member was restored. */
export const hasOutdatedFiles = (record: VolumeLifecycle): boolean =>
  ['outdated', 'outdated-and-incomplete'].includes(volumeState(record).files);

/** Whether a restore has emptied a volume for a dump that is not loaded yet. */
export const lacksDump = (record: VolumeLifecycle): boolean => volumeState(record).dump !== 'none';

/** Whether a volume lacks a dump that was restored while its job was stopped. Only a job that can load it may write. */
export const isReservedForDump = (record: VolumeLifecycle): boolean =>
  ['deferred', 'deferral-ended'].includes(volumeState(record).dump);

/** Returns the ID of the dump that the servers load into a volume when its job next starts, if any. */
export function deferredDump(record: VolumeLifecycle): string | undefined {
  const { dump, deferral } = volumeState(record);
  return dump === 'deferred' ? deferral?.Backup : undefined;
}
