// SPDX-License-Identifier: MPL-2.0
// The rows of backups.

import type {
  BackupEntry,
  BackupSettings,
  HostVolume,
  KeptCopy,
  RestoreRecord,
  TaskBackup,
  VolumeDatabase,
} from '@serai/api';
import type { VolumeLifecycle } from '#model';

/** The key of the only row of the backup settings. */
export const backupSettingsKey = 'settings';

/** The ID of the cluster state among the things that are backed up, and the path of its repository. */
export const stateSourceId = 'state';

/** The backup settings, with their encrypted secrets. */
export interface BackupSettingsRow extends BackupSettings {
  /** Identifies this cluster's backups in the target. A restored cluster keeps it. */
  readonly ID: string;
  /** Grows with each `serai restore`. Only the cluster with the highest may write to the target, and 0 never does. */
  readonly Epoch: number;
  /** Tells this cluster from others that were restored from the same backups. */
  readonly Writer: string;
  /** The target's credentials and the recovery key as JSON, encrypted with a root key. */
  readonly Sealed: string;
  /** When the recovery key was set, in Unix milliseconds, if that is known. */
  readonly KeyMs?: number;
  /** When `NextRun` last passed, in Unix milliseconds. What follows this schedule is due unless it was tried since. */
  readonly RoundMs?: number;
  /** Until when a restored cluster schedules nothing, in Unix milliseconds. A setup ends that. */
  readonly QuietUntilMs?: number;
  /** When the leader found that another cluster has taken over the target, in Unix milliseconds, or 0. */
  readonly SupersededMs?: number;
  /** Whether rehearsals were turned off. Otherwise a `RehearsalInterval` of 0 means the default. */
  readonly SkipsRehearsals?: boolean;
  /** Whether the cluster calls no outside service while it is a trial restore. */
  readonly IsMuted?: boolean;
  readonly ModifyIndex: number;
}

/** A backup as the state records it. */
export interface RecordedBackup extends BackupEntry {
  /** Of a volume, the index at which it was recorded. Of the state, the index that it holds. */
  readonly Index?: number;
  /** Whether the state was backed up only to record volumes' backups. Its next backup replaces this one. */
  readonly IsInterim?: boolean;
  /** Of a replicated volume, the ID of the member that was read. */
  readonly ReadFrom?: string;
  /** Whether it is a dump that a recipe has made. Any other dump needs a `backup` block to be loaded. */
  readonly IsOfRecipe?: boolean;
}

/** How a volume is backed up. */
export type BackupPolicy = Pick<TaskBackup, 'Mode' | 'MaxPause' | 'Interval' | 'MayShrink' | 'SkipRehearsal'>;

/** The record of a volume of any kind, or of the cluster state: its place, generation, backup policy and backups. */
export interface BackupSourceRow extends VolumeLifecycle {
  readonly ID: string;
  readonly Kind: 'state' | 'host' | 'static' | 'docker';
  readonly Namespace: string;
  readonly Name: string;
  /** The node of a static or Docker volume, or '' once it is deleted. A dynamic host volume's own row names its node. */
  readonly NodeID: string;
  /** A dynamic host volume as it was last seen, so that it can be restored after its deletion. */
  readonly Spec: HostVolume | null;
  /** '' until the repository has been created. */
  readonly Repository: string;
  /** Newest first. Only these snapshots count as backups. */
  readonly Backups: readonly RecordedBackup[];
  /** The IDs of the snapshots that the retention has dropped, and that the repository still holds. */
  readonly Expired: readonly string[];
  readonly Copies: readonly KeptCopy[];
  readonly Error: string;
  readonly RepositoryError: string;
  /** Equals `RepositoryError` if a successful daily check clears that. */
  readonly RetriedError?: string;
  /** Whether restic has found damage since the last successful verification. */
  readonly IsDamaged?: boolean;
  /** Set when damage is first suspected, until a read of all data has a verdict, or a user has canceled its check. */
  readonly MayBeDamaged?: boolean;
  /** This and the next two are in Unix milliseconds, or 0. */
  readonly FailingSinceMs: number;
  readonly VerifiedMs: number;
  readonly CleanedMs: number;
  /** How often it was restored or moved. Above 0, other nodes may have an outdated copy. */
  readonly Generation: number;
  /** Whether the generation is above 0. Servers of the previous release read it, and `updateBackupSource` derives it. */
  readonly Pinned: boolean;
  /** What to roll back to if the dump fails to load: a kept copy, or another member's files. */
  readonly ReturnsTo?: { readonly VolumeID: string; readonly CopyID: string } | null;
  /** The deferred dump that failed to load at this state index, after which the restore was rolled back. */
  readonly UndoneLoad?: { readonly Backup: string; readonly Error: string; readonly Index: number } | null;
  /** What its writers last declared. It outlives their allocations. */
  readonly Policy?: BackupPolicy;
  /** When its last backup and its last cleanup were started, in Unix milliseconds. */
  readonly AttemptedMs?: number;
  readonly CleanAttemptedMs?: number;
  /** When a restore last replaced its contents, in Unix milliseconds. */
  readonly RestoredMs?: number;
  /** As in `BackupSource`. */
  readonly LastRestore?: RestoreRecord;
  readonly RehearsalError?: string;
  readonly RehearsalObstacle?: string;
  /** The mode of the backup that `RehearsalError` is about. */
  readonly UnrestorableMode?: string;
  /** Why its recipe may not restore its newest dump. */
  readonly RecipeProblem?: string;
  /** The database that its node has last found on it. That task can load its dumps without a `backup` block. */
  readonly Database?: VolumeDatabase | null;
  /** The `Basis` with which the recipe of `Database` has passed its trial, or ''. While it is set, that recipe is the default. */
  readonly ProvenBasis?: string;
  /** Whether a change of the `Basis` has ended that proof, and no trial has passed since. */
  readonly IsProofOutdated?: boolean;
  /** As in `BackupSource`. */
  readonly RecipeObstacle?: string;
  /** As in `BackupOrderResult`, of the last backup that had one. */
  readonly Basis?: string;
  /** When something changed that no rehearsal has covered yet, in Unix milliseconds, or 0. */
  readonly ChangedMs?: number;
  /** When its last rehearsal was started, in Unix milliseconds. */
  readonly RehearsedMs?: number;
  /** When the first of its rehearsals since the last successful one was started, in Unix milliseconds. */
  readonly FirstTriedMs?: number;
  /** When a move or restore last put its data in place, in Unix milliseconds. */
  readonly SwitchedMs?: number;
  /** Set while its pauses are too long under this policy, so that the schedule skips it. */
  readonly Backoff?: {
    readonly Count: number;
    readonly UntilMs: number;
    readonly Policy: BackupPolicy;
  } | null;
  /** The backups from before sharp shrinks, newest first, and the share of their size that was left. */
  readonly Shrinks?: readonly {
    readonly Backup: string;
    readonly Percent: number;
    readonly SinceMs: number;
  }[];
  /** The group that replicates it, as its latest allocation declared. It outlives the job. */
  readonly ReplicaOf?: { readonly JobID: string; readonly TaskGroup: string } | null;
  /** Whether this member was restored or has been healthy, and was not emptied or left behind by scaling since. */
  readonly HasData?: boolean;
  /** Since when this member has not been healthy although another was, in Unix milliseconds, or 0. */
  readonly BehindSinceMs?: number;
  /** What this member was when a restore or move stopped it. Its kept copy gets that as `Member`. */
  readonly StoppedAs?: string;
  /** Its newest allocation as of its last backup. It outlives that allocation. */
  readonly LastUser?: {
    readonly JobID: string;
    readonly TaskGroup: string;
    readonly CreateIndex: number;
  } | null;
  /** The name of its node at its last backup. A machine that joins again has only that in common with its former node. */
  readonly NodeName?: string;
  /** The latest start or restart on it without the data that its name had. */
  readonly EmptyStart?: {
    readonly JobID: string;
    readonly SinceMs: number;
    /** The node that kept that data, or '' if it was deleted. */
    readonly FormerNodeID: string;
    readonly IsDismissed?: boolean;
  };
  /** Since when its ready node has not offered this dynamic host volume, in Unix milliseconds, or 0. */
  readonly MissingSinceMs?: number;
  /** Whether no allocation used it at its last backup. */
  readonly WasIdle?: boolean;
  /** How many samples of its repository have been read back. */
  readonly Samples?: number;
  readonly ModifyIndex: number;
}
