// SPDX-License-Identifier: MPL-2.0
// Backups of the cluster state and of volumes, and the operations that make, verify, restore and move them. Not in Nomad.

import { bool, duration, int, list, map, opt, ptr, type Static, str, struct, time } from '../schema.ts';
import { OperationProgress } from './operation.ts';

/** Where backups are stored, with the credentials for it. They are stored encrypted and never returned. */
export const BackupTargetSpec = struct('BackupTargetSpec', {
  /** `s3:https://host/bucket/path`, `sftp:user@host:/path`, `sftp://user@host:port//path` or `/directory`. */
  URL: str,
  AccessKeyID: str,
  SecretAccessKey: str,
  S3Region: str,
  /** The CA that signed the S3 endpoint's certificate. Without it, the machine's own CAs are trusted. */
  CACertPEM: str,
  SSHPrivateKey: str,
  /** Lines of an OpenSSH `known_hosts` file. Any other host key is rejected. */
  SSHKnownHosts: str,
  /** The login of a REST server, whose URL is `rest:https://host/path`. */
  RESTUsername: opt(str),
  RESTPassword: opt(str),
});
export interface BackupTargetSpec extends Static<typeof BackupTargetSpec> {}

/** A change of the backup settings. An empty URL or key, and a null, keep the current value. */
export const BackupSetup = struct('BackupSetup', {
  Target: BackupTargetSpec,
  /** A REST server in front of the target, which nodes use instead of it. Here, an empty URL removes it. */
  NodeTarget: opt(BackupTargetSpec),
  RecoveryKey: str,
  /** 0 turns scheduled backups off. */
  Interval: ptr(duration),
  /** The time between rehearsals of each volume's restore, at first a week. 0 turns them off. */
  RehearsalInterval: opt(ptr(duration)),
  KeepLast: ptr(int),
  KeepDaily: ptr(int),
  KeepWeekly: ptr(int),
  /** Allows a target that another cluster wrote to last, and ends a trial. */
  TakeOver: bool,
});
export interface BackupSetup extends Static<typeof BackupSetup> {}

/** The backup target, schedule and retention, without secrets. */
export const BackupSettings = struct('BackupSettings', {
  URL: str,
  /** The REST server through which nodes reach the target, if any. */
  NodeURL: opt(str),
  /** Identifies the recovery key without revealing it. */
  KeyID: str,
  Interval: duration,
  RehearsalInterval: opt(duration),
  KeepLast: int,
  KeepDaily: int,
  KeepWeekly: int,
  NextRun: time,
});
export interface BackupSettings extends Static<typeof BackupSettings> {}

/** One complete backup: a restic snapshot. */
export const BackupEntry = struct('BackupEntry', {
  /** The first eight digits of the snapshot's ID. */
  ID: str,
  Time: time,
  Bytes: int,
  /** `freeze`, `stop`, `dump` or `live`. Empty for the cluster state. */
  Mode: str,
  /** How long tasks were frozen or stopped for it. */
  Pause: duration,
});
export interface BackupEntry extends Static<typeof BackupEntry> {}

/** Data that a restore or a move replaced, and that is kept on its node for some days. */
export const KeptCopy = struct('KeptCopy', {
  ID: str,
  NodeID: str,
  NodeName: str,
  Path: str,
  Time: time,
  /** Whether its node still has to set it aside, for example because the node is down. */
  Pending: bool,
  /** Whether its node was away during a restore, so that it may have writes that exist nowhere else. It does not expire. */
  Diverged: opt(bool),
  /** Of a replicated volume, what its member was when it stopped: `primary`, `healthy` or `unhealthy`. */
  Member: opt(str),
  /** When a diverged copy was given up. Its days count from then. */
  Dismissed: opt(str),
  /** Whether its deletion was requested, which happens as soon as its node is ready. */
  Unwanted: opt(bool),
  /** Whether it is a static volume's directory, which is only reported, and never moved or deleted. */
  InPlace: opt(bool),
});
export interface KeptCopy extends Static<typeof KeptCopy> {}

/** A successful restore of a backup. */
export const RestoreRecord = struct('RestoreRecord', {
  Backup: str,
  Time: time,
  Duration: duration,
  IsRehearsal: bool,
});
export interface RestoreRecord extends Static<typeof RestoreRecord> {}

/** Something that is backed up, with its backups: the cluster state, or a volume. */
export const BackupSource = struct('BackupSource', {
  /** `state`, or the volume's ID. */
  ID: str,
  /** `state`, `host` (a dynamic host volume), `static` (a static host volume) or `docker`. */
  Kind: str,
  Namespace: str,
  Name: str,
  /** Empty for the state, and for a volume that was deleted. */
  NodeID: str,
  /** Empty if the node is no longer in the cluster. */
  NodeName: str,
  /** How the next backup is made consistent, or `off`. */
  Mode: str,
  /** Whether every node has a volume of its own under this name, so that a drain leaves it in place. */
  PerNode: bool,
  /** Whether a restore has emptied it for a dump that has not been loaded yet. */
  AwaitsDump: bool,
  /** The path of its restic repository below the target. */
  Repository: str,
  /** Newest first. */
  Backups: list(BackupEntry),
  Copies: list(KeptCopy),
  /** Why the last backup failed, or '' if it succeeded. */
  Error: str,
  /** Why the last verification or cleanup of its repository failed, or ''. */
  RepositoryError: str,
  /** When all its data in the target was last read back. */
  Verified: time,
  LastRestore: opt(ptr(RestoreRecord)),
  /** Why the last rehearsal that was carried out failed. */
  RehearsalError: opt(str),
  /** Why the last rehearsal could not be carried out. */
  RehearsalObstacle: opt(str),
  /** Why its database is backed up as files, although its image has a recipe. */
  RecipeObstacle: opt(str),
  /** Grows each time that a restore or move takes the volume from its writers. */
  Generation: opt(int),
  /** The time between its backups, if it has its own. */
  Interval: opt(duration),
  /** Whether two scheduled backups in a row are missing. */
  Overdue: opt(bool),
  /** The backup from before a sharp shrink, which does not expire. */
  BeforeShrink: opt(str),
  /** The same for the shrinks before the latest one. */
  BeforeEarlierShrinks: opt(list(str)),
  /** Whether its node is down or disconnected, so that its tasks may still run. */
  CutOff: opt(bool),
  /** The allocations that use it, or used it last. */
  AllocIDs: opt(list(str)),
  /** Whether it is a member of a replicated volume. All members show the same backups. */
  Replicated: opt(bool),
  /** Whether it is to start empty, and copy the data of the other members. */
  AwaitsRebuild: opt(bool),
});
export interface BackupSource extends Static<typeof BackupSource> {}

/** A backup, verification, restore or move: a view of the `Operation` with the same ID. */
export const BackupOperation = struct('BackupOperation', {
  ID: str,
  /** `backup`, `verify`, `rehearsal`, `restore` or `move`. */
  Kind: str,
  /** Empty if it covers the whole cluster. */
  Namespace: str,
  VolumeIDs: list(str),
  /** What it covers, for display. */
  Subject: str,
  /** The node that a restore or move puts the volumes on. */
  NodeID: str,
  NodeName: str,
  /** The ID of the backup or kept copy that a restore uses, or `empty`. */
  Backup: str,
  Scheduled: bool,
  /** `queued`, `running`, `succeeded` or `failed`. A canceled one has failed. */
  Status: str,
  Canceled: opt(bool),
  /** As in `Operation`. */
  IsPartial: opt(bool),
  Errors: list(str),
  /** The longest time for which it froze or stopped tasks, including the load of a dump. */
  Pause: duration,
  /** For a move or restore: the time from the stop of the services that were ready until all were ready again. */
  Outage: opt(duration),
  /** For a move or restore: the groups that should run on the volumes, but were not ready at its end. */
  NotReady: opt(list(str)),
  Created: time,
  Ended: time,
  /** Only while it runs, and only when it is read by ID. */
  Progress: list(OperationProgress),
  /** The operation that a queued one waits for. */
  WaitingFor: opt(str),
  /** What its starter should know, only when it is read by ID. */
  Notes: opt(list(str)),
});
export interface BackupOperation extends Static<typeof BackupOperation> {}

/** Describes an operation, such as `restore of volume db from 1a2b3c4d on node m2`. */
export function backupOperationText({
  Kind,
  Subject,
  Backup = '',
  NodeName,
}: Partial<BackupOperation>): string {
  if (Kind === 'move') return `move of ${Subject} to node ${NodeName}`;
  if (Kind !== 'restore') return `${Kind === 'verify' ? 'verification' : Kind} of ${Subject}`;
  return `restore of ${Subject} ${Backup === 'empty' ? 'as empty' : `from ${Backup.slice(0, 8)}`} on node ${NodeName}`;
}

/** The backups that a caller may see. */
export const BackupOverview = struct('BackupOverview', {
  /** Whether the cluster has a backup target. */
  Configured: bool,
  /** Whether the cluster is a trial restore, which never writes to the target. */
  Trial: bool,
  /** Null without a target, or without an operator's permissions. */
  Settings: ptr(BackupSettings),
  Sources: list(BackupSource),
  /** Recent operations, newest first. */
  Operations: list(BackupOperation),
  /** See `forPreviousRelease`. */
  CanDrain: opt(bool),
});
export interface BackupOverview extends Static<typeof BackupOverview> {}

/** The volumes to back up or verify, all of one namespace. Without any, it covers the whole cluster. */
export const BackupSelection = struct('BackupSelection', { VolumeIDs: list(str) });

/** A request to move a volume, with those that the same allocations use. */
export const VolumeMove = struct('VolumeMove', {
  VolumeID: str,
  /** A node's name or ID prefix. If it is empty, the servers choose. */
  Node: str,
});

/** A request to restore a volume. */
export const VolumeRestore = struct('VolumeRestore', {
  VolumeID: str,
  /** A node's name or ID prefix. Defaults to the volume's node, or to any suitable one if that is not ready. */
  Node: str,
  /** The ID of a backup or a kept copy, or `empty`. Defaults to the newest backup. */
  Backup: str,
});

/** A request to restore a backup or kept copy as a new host volume. */
export const VolumeClone = struct('VolumeClone', { VolumeID: str, Node: str, Backup: str, As: str });

/** A request to give a job of the request's namespace the data in another job's newest backups. */
export const JobSeed = struct('JobSeed', {
  JobID: str,
  FromJobID: str,
  /** Defaults to the request's namespace. */
  FromNamespace: str,
  /** The names of the other job's volumes that may be copied without a recipe, and so with any passwords in them. */
  AsIs: list(str),
});
export interface JobSeed extends Static<typeof JobSeed> {}

/** A request for a file or directory of a volume's backup. */
export const BackupDownload = struct('BackupDownload', {
  /** The ID of a backup. Defaults to the newest. */
  Backup: str,
  /** Relative to the volume's root. A dump is the file `dump`. */
  Path: str,
});

/** A request to stop keeping a volume's diverged copies, its backup from before a shrink, or its lost data. */
export const VolumeDismissal = struct('VolumeDismissal', {
  VolumeID: str,
  /** The ID prefix of a copy or backup, `lost` or `all`. It is required if more than one thing is kept. */
  Item: opt(str),
  /** Whether to delete the kept copy `Item` now. A diverged one must be dismissed first. */
  Delete: opt(bool),
});

/** A request to move a node's volumes to other nodes, and then to drain it. */
export const VolumeDrain = struct('VolumeDrain', {
  NodeID: str,
  Deadline: duration,
  IgnoreSystemJobs: bool,
  Meta: map(str),
});
export interface VolumeDrain extends Static<typeof VolumeDrain> {}

/** The arguments of `serai restore`. A repetition may leave out `Backup` and `Surviving`. */
export const ClusterRestore = struct('ClusterRestore', {
  URL: str,
  Backup: str,
  Trial: bool,
  Surviving: list(str),
});
export interface ClusterRestore extends Static<typeof ClusterRestore> {}
