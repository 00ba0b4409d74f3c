// SPDX-License-Identifier: MPL-2.0
// Backups of the cluster state and of volumes, and the operations that make, verify, restore and move them. Not in Nomad.

import { bool, duration, int, list, opt, ptr, type Static, str, struct, time } from '../schema.ts';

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
});
export interface BackupTargetSpec extends Static<typeof BackupTargetSpec> {}

/** A change of the backup settings. An empty URL or key, and a null, keep the current value. */
export const BackupSetup = struct('BackupSetup', {
  Target: BackupTargetSpec,
  RecoveryKey: str,
  /** 0 turns scheduled backups off. */
  Interval: ptr(duration),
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
  /** Identifies the recovery key without revealing it. */
  KeyID: str,
  Interval: duration,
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
});
export interface KeptCopy extends Static<typeof KeptCopy> {}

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
});
export interface BackupSource extends Static<typeof BackupSource> {}

/** What an operation is doing with one volume. */
export const BackupProgress = struct('BackupProgress', {
  Name: str,
  Step: str,
  DoneBytes: int,
  /** 0 if it is unknown. */
  TotalBytes: int,
  DoneFiles: opt(int),
});
export interface BackupProgress extends Static<typeof BackupProgress> {}

/** A backup, verification, restore or move that the leader carries out. */
export const BackupOperation = struct('BackupOperation', {
  ID: str,
  /** `backup`, `verify`, `restore` or `move`. */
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
  /** `queued`, `running`, `succeeded` or `failed`. */
  Status: str,
  Errors: list(str),
  /** The longest time for which it froze or stopped tasks. */
  Pause: duration,
  Created: time,
  Ended: time,
  /** Only while it runs, and only when it is read by ID. */
  Progress: list(BackupProgress),
});
export interface BackupOperation extends Static<typeof BackupOperation> {}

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
});
export interface BackupOverview extends Static<typeof BackupOverview> {}

/** The volumes to back up or verify, all of one namespace. Without any, it covers the whole cluster. */
export const BackupSelection = struct('BackupSelection', { VolumeIDs: list(str) });

/** A request to move a volume, with those that the same allocations use. */
export const VolumeMove = struct('VolumeMove', {
  VolumeID: str,
  /** A node's name or ID prefix. If it is empty, the servers choose. */
  Node: str,
  /** Rejects the move unless all volumes that a drain takes from the same node can move too. */
  Drain: bool,
});

/** A request to restore a volume. */
export const VolumeRestore = struct('VolumeRestore', {
  VolumeID: str,
  /** A node's name or ID prefix. Defaults to the volume's node, or to any suitable one if that is not ready. */
  Node: str,
  /** The ID of a backup or a kept copy, or `empty`. Defaults to the newest backup. */
  Backup: str,
});
