// SPDX-License-Identifier: MPL-2.0
// Backup.*: backups, and the restores and moves of volumes. ClientBackup.*: the part of them that a node performs.

import {
  BackupOperation,
  BackupOverview,
  BackupSelection,
  BackupSettings,
  BackupSetup,
  BackupTargetSpec,
  ClusterRestore,
  JobSeed,
  VolumeClone,
  VolumeDrain,
  VolumeMove,
  VolumeRestore,
} from '../objects/backup.ts';
import { Operation, OperationProgress } from '../objects/operation.ts';
import { atLeader, lists, manages, onNode, readsObject, writes } from '../permissions/access.ts';
import { allOf, anyOf } from '../permissions/requirement.ts';
import { bool, duration, int, list, opt, ptr, type Static, str, struct } from '../schema.ts';
import { NodeVolumeOrder } from './host-volume.ts';
import {
  GenericRequest,
  method,
  queryMeta,
  queryOptions,
  rawBytes,
  streamMethod,
  writeMeta,
  writeRequest,
} from './method.ts';
import { RpcErrorFrame, StreamErrWrapper } from './stream-frames.ts';

/** The permissions for backups, which handlers check per volume or for the cluster as a whole. */
export const backupPermissions = {
  readVolume: anyOf('host-volume-read', 'host-volume-register', 'host-volume-write'),
  readCluster: anyOf('operator:read', 'operator:snapshot-save'),
  runCluster: anyOf('management', 'operator:snapshot-save'),
  runVolume: anyOf('host-volume-create', 'host-volume-write', 'operator:snapshot-save'),
  /** A rehearsal runs a copy of the volume's task, so it needs this besides `runVolume`. */
  runJob: anyOf('submit-job', 'register-job'),
  replaceVolume: anyOf('host-volume-write', allOf('host-volume-create', 'host-volume-delete')),
  /** To replace the contents of a directory that an operator provided. */
  replaceDirectory: anyOf('host-volume-register', 'host-volume-write'),
} as const;

const toRead = anyOf(backupPermissions.readVolume, backupPermissions.readCluster);
const toRun = writes(backupPermissions.runVolume, 'object');
const toReplace = writes(backupPermissions.replaceVolume, 'object');
const started = struct('BackupStartResponse', { Operation: BackupOperation, ...writeMeta });
const selecting = {
  request: struct('BackupSelectionRequest', { Selection: BackupSelection, ...writeRequest }),
  reply: started,
};

/** RPC that lists what is backed up, with its backups and the recent operations. */
export const Backup_List = method('Backup.List', lists(toRead), {
  request: GenericRequest,
  reply: struct('BackupListResponse', { Overview: BackupOverview, ...queryMeta }),
});

/** RPC that returns a backup operation with its progress, which only the leader knows. */
export const Backup_GetOperation = method('Backup.GetOperation', atLeader(readsObject(toRead)), {
  request: struct('BackupOperationRequest', { ID: str, ...queryOptions }),
  reply: struct('BackupOperationResponse', { Operation: ptr(BackupOperation), ...queryMeta }),
});

/** RPC that sets the backup target, schedule and retention. The target gets all data, so it needs a management token. */
export const Backup_Setup = method('Backup.Setup', manages, {
  request: struct('BackupSetupRequest', { Setup: BackupSetup, ...writeRequest }),
  reply: struct('BackupSetupResponse', { Settings: BackupSettings, ...writeMeta }),
});

/** RPC that starts a backup. */
export const Backup_Run = method('Backup.Run', toRun, selecting);

/** RPC that starts reading backups back from the target. */
export const Backup_Verify = method('Backup.Verify', toRun, selecting);

/** RPC that verifies backups, and rehearses their restore. */
export const Backup_Rehearse = method('Backup.Rehearse', toRun, selecting);

/** RPC that starts the restore of a volume. */
export const Backup_RestoreVolume = method('Backup.RestoreVolume', toReplace, {
  request: struct('VolumeRestoreRequest', { Restore: VolumeRestore, ...writeRequest }),
  reply: started,
});

/** RPC that starts moving a volume to another node. */
export const Backup_MoveVolume = method('Backup.MoveVolume', toReplace, {
  request: struct('VolumeMoveRequest', { Move: VolumeMove, ...writeRequest }),
  reply: started,
});

/** RPC that starts restoring a backup as a new volume. */
export const Backup_Clone = method('Backup.Clone', toReplace, {
  request: struct('VolumeCloneRequest', { Clone: VolumeClone, ...writeRequest }),
  reply: started,
});

/** RPC that starts a restore of each volume of a job from another job's backups. It also needs what `Backup.Clone` does there. */
export const Backup_Seed = method('Backup.Seed', toReplace, {
  request: struct('JobSeedRequest', { Seed: JobSeed, ...writeRequest }),
  reply: struct('JobSeedResponse', { Operations: list(BackupOperation), ...writeMeta }),
});

/** Streams a file or directory of a backup as a tar archive, which has its end marker only if it is complete. */
export const Backup_Download = streamMethod('Backup.Download', atLeader({ ...toReplace, rate: 'stream' }), {
  request: struct('BackupDownloadRequest', { VolumeID: str, Backup: str, Path: str, ...writeRequest }),
  receive: StreamErrWrapper,
  failure: 'wrapper',
});

/** RPC that lets the data expire that is kept of a volume until someone decides. */
export const Backup_Dismiss = method('Backup.Dismiss', toReplace, {
  request: struct('VolumeDismissRequest', {
    VolumeID: str,
    Item: opt(str),
    Delete: opt(bool),
    ...writeRequest,
  }),
  reply: struct('VolumeDismissResponse', { ...writeMeta }),
});

const startedOperation = struct('VolumesOperationResponse', { Operation, ...writeMeta });

/** RPC that starts a drain that takes volumes along. It also needs the permissions to move each of them. */
export const Backup_Drain = method('Backup.Drain', writes('node:write', 'none'), {
  request: struct('VolumeDrainRequest', { Drain: VolumeDrain, ...writeRequest }),
  reply: startedOperation,
});

/** RPC that returns the operation that restores a restored cluster's volumes, and starts it again if it has failed. */
export const Backup_Resume = method('Backup.Resume', manages, {
  request: struct('ClusterRestoreRequest', { Restore: ClusterRestore, ...writeRequest }),
  reply: startedOperation,
});

/** The database on a volume: the recipe that suits it, and the task that runs it. */
export const VolumeDatabase = struct('VolumeDatabase', { Recipe: str, Task: str });
export interface VolumeDatabase extends Static<typeof VolumeDatabase> {}

/** A volume in a leader's order to a node, with its repository if the order needs that. */
export const OrderedVolume = struct('OrderedVolume', {
  ID: str,
  Kind: str,
  Namespace: str,
  Name: str,
  Repository: str,
  /** Opens this repository only. */
  Password: str,
  /** The recipe to use for a task that has no dump in its `backup` block. */
  Database: opt(ptr(VolumeDatabase)),
});
export interface OrderedVolume extends Static<typeof OrderedVolume> {}

/**
 * A leader's order to a node. Only `backup` has more than one volume. Orders don't wait for those of other volumes.
 *
 * These actions work on the stage `StageID`: a volume's new contents, which outlive the stream and the agent. Each can be
 * repeated, and returns the `Stage` that it leaves. Each but `status` cancels a transfer that still runs for that stage.
 *
 * - `stage`: checks `MustBeNew`, and fills the stage from `Backup`. If that is '', it takes the payloads of one `copy`,
 *   followed by the signal `end`. With the `Mode` `dump`, the backup becomes the file `dump`.
 * - `stage-kept`, with the `Backup` `kept`: the commit moves the kept copy `CopyID` back, and keeps nothing.
 * - `copy`, on the source: streams the files that `Pass` selects, of the volume or of the kept copy `CopyID`.
 * - `commit`: puts a `staged` stage in place, with `Create` and `MustBeNew`, and keeps the old contents as `CopyID`. It
 *   goes on if the stream closes. A repetition returns the same result, and leaves the data alone.
 * - `status`: waits for a running `commit`, and changes nothing.
 * - `unstage`, on both nodes at the end: deletes what is not committed, so that a late `commit` fails. A `committed`
 *   stage stays so. A node also deletes stages that were not used for a week.
 * - `abandon`: like `unstage`, but if the `commit` created the volume, removes it, and keeps its files as `CopyID`.
 *
 * A move is: `copy` (`ahead`) into `stage`; stop the tasks; `copy` (`changes`) into `stage`; `commit`; `unstage`.
 * If a `stage` fails with the reason `stage-stale`, go on with a `copy` of `all` once the tasks have stopped.
 */
export const BackupOrder = struct('BackupOrder', {
  NodeID: str,
  /**
   * `backup`. `load`: stage a dump, and pass it to its task on `commit`. `retire`: set aside a copy that was superseded.
   * `seed`: like `load`, but the accounts keep their present passwords.
   * `discard`: delete a kept copy. `rehearse`: restore into a scratch directory. `try-recipe`: rehearse with a new dump
   * that is not stored. `measure`: return the size of what `copy` would send. Or one of the actions on a stage.
   */
  Action: str,
  Volumes: list(OrderedVolume),
  Target: BackupTargetSpec,
  Mode: str,
  MaxPause: duration,
  /** The snapshot to stage or load. `stage` takes a tar archive if this is '', and nothing if it is `empty`. */
  Backup: str,
  /** The size of the snapshot to rehearse or stage, or for `status` of the data that is about to be staged. */
  Bytes: opt(int),
  /** Whether `status` must fail if `Bytes`, which were measured, do not fit. */
  MustFit: opt(bool),
  /** Whether `load` must fail if the running database is on another volume. */
  ProtectsOthers: opt(bool),
  /** The kept copy to read, create or delete. */
  CopyID: str,
  /** How a received dynamic host volume is created. */
  Create: ptr(NodeVolumeOrder),
  /** Whether `stage` and `commit` must fail if the node already has the volume. */
  MustBeNew: bool,
  /** A UUID for one volume in one restore or move. */
  StageID: str,
  /**
   * What `copy` sends. `ahead`: all files, while tasks may write. `changes`: what has changed since, or everything if the
   * node can't tell. `all`: everything. The last two fail if the volume is in use.
   */
  Pass: str,
  ...queryOptions,
});
export interface BackupOrder extends Static<typeof BackupOrder> {}

/** The outcome of a leader's order for one volume. */
export const BackupOrderResult = struct('BackupOrderResult', {
  VolumeID: str,
  /** Whether the node does not have the volume. */
  Missing: bool,
  Backup: str,
  Bytes: int,
  Mode: str,
  Pause: duration,
  HostPath: str,
  CapacityBytes: int,
  /** Where the replaced or superseded data is now, or '' if there was none. */
  KeptPath: str,
  /**
   * '' if there is no such stage, `partial`, `ahead` (copied ahead), `staged` (complete and on disk), `committed`, or
   * `committing`: a commit failed halfway, and must be repeated before a task uses the volume.
   * `abandoned`: an `abandon` was interrupted.
   */
  Stage: str,
  /** Whether the stage is a kept copy, which is gone after the commit. */
  TookCopy: opt(bool),
  /** Why the dump that was just stored may not be restored, or why the `Bytes` of a `status` may not fit. */
  Problem: opt(str),
  /** The database that a backup or `try-recipe` has found on the volume. */
  Database: opt(ptr(VolumeDatabase)),
  /** A digest of what a database's restore depends on, such as its image and its commands. */
  Basis: opt(str),
  /** What a rehearsal has checked, and what it has left out. */
  Notes: opt(list(str)),
});
export interface BackupOrderResult extends Static<typeof BackupOrderResult> {}

/** A frame between the leader and a node that carries out its order. */
export const BackupFrame = struct('BackupFrame', {
  Error: ptr(RpcErrorFrame),
  Payload: rawBytes,
  /**
   * From the leader: `end` of the archive, and `commit`. From the node: `staged`, `done` with the results, and
   * `discarded` with snapshots that don't count.
   */
  Signal: str,
  /** Sent just before an error whose cause the leader may react to: a `BackupFault` of the agent's `backup` module. */
  Reason: str,
  /**
   * Sent when the step or a count has changed. In between, empty frames show that the node is alive. The node itself
   * fails work that stalls, since only it knows how long a step may be quiet.
   */
  Progress: ptr(OperationProgress),
  Results: list(BackupOrderResult),
});
export interface BackupFrame extends Static<typeof BackupFrame> {}

/** Streaming RPC that has a node carry out an order of the leader. Closing the stream cancels it. */
export const ClientBackup_Run = streamMethod(
  'ClientBackup.Run',
  { ...onNode, rate: 'stream' },
  { request: BackupOrder, send: BackupFrame, receive: BackupFrame, failure: 'wrapper' },
);
