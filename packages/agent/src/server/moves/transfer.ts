// SPDX-License-Identifier: MPL-2.0
// The stored plan of a restore or move, and what each of its phases changes in the volumes' records. Pure.

import {
  type BackupOperation,
  type BackupOrderResult,
  type HostVolume,
  type KeptCopy,
  type Node,
  nodeSupports,
} from '@serai/api';
import { AppError } from '#base';
import { backupBlockOf, hasOutdatedFiles, lacksDump } from '#model';
import {
  type BackupSourceRow,
  deleteTree,
  jobKeyPrefix,
  putHostVolume,
  requireNoDeletion,
  type StateReader,
  type Tx,
  updateBackupSource,
} from '#state';
import { dumpLoader } from '../backup/deferred-dump.ts';
import type { BackupRun, Outcome } from '../backup/operation.ts';
import type { Stamp } from '../core/stamp.ts';
import type { GrantsImages } from '../images/grants.ts';
import { siblingsOf } from '../volumes/replicas/replica-set.ts';
import { groupsUsing, isUnreachable, type Source, storedSources, volumeSources } from '../volumes/sources.ts';
import { arrivalOn, type DestinationRequest } from './destination.ts';

/** In place of a backup's ID: the files that a stopped replica still has. */
export const ownFiles = 'itself';

/** The arguments of a restore or move. */
export interface RelocationArgs {
  readonly Listing: Pick<BackupOperation, 'Kind' | 'VolumeIDs' | 'Backup' | 'NodeID'>;
  /** Whether the servers chose the node, and so may choose another. */
  readonly IsAnyNode: boolean;
  /** The volume whose backup becomes a new volume, or ''. */
  readonly CloneOf: string;
  /** The volume of another job whose backup replaces this one's data. */
  readonly CopyOf?: string;
  /** Whether the other members of a replicated volume stop too, and are then rebuilt from this one. */
  readonly Seeds?: boolean;
  /** Whether the restore only loads a deferred dump. */
  readonly IsDeferred?: boolean;
  /** Whether the restore is the rollback after a failed load, whose partial data need not be kept. */
  readonly IsReturn?: boolean;
  /** Whether the operation prepares the destination for the volumes' services, and ends when they are ready. */
  readonly AwaitsServices?: boolean;
}

/** A volume on its way to the destination. */
export interface Transfer {
  readonly ID: string;
  /** Its place and generation when the plan was made. */
  readonly OldNodeID: string;
  readonly Generation: number;
  readonly WasCutOff: boolean;
  readonly NodeID: string;
  /** What it becomes on that node. */
  readonly Kind: BackupSourceRow['Kind'];
  readonly Spec: HostVolume | null;
  /** The ID of the destination's volume whose contents it replaces, which may be its own, or ''. */
  readonly Replaces: string;
  readonly MustBeNew: boolean;
  /** The node and the kept copy, or '' for the volume itself, whose files are relayed. Null for a backup. */
  readonly From: { readonly NodeID: string; readonly CopyID: string } | null;
  /** Whether the volume starts empty, and its task loads a dump. */
  readonly LoadsDump: boolean;
  /** Whether the replaced contents lacked a dump already. */
  readonly AwaitedDump: boolean;
  readonly StageID: string;
  /** The ID under which the destination keeps what is replaced. */
  readonly CopyID: string;
}

/** What a restore or move saves. */
export interface Relocation extends Outcome, GrantsImages {
  readonly Transfers: readonly Transfer[];
  /** See `forPreviousRelease`. */
  readonly HasStages: true;
  /** `held`: the tasks are told to stop. `committing`: the node may have replaced the data. `switched`: that is recorded. */
  readonly Phase: 'held' | 'committing' | 'switched';
  /** When running tasks were told to stop, in Unix milliseconds. */
  readonly StoppedMs: number;
  /** The restore that rolls this one back after it has failed. */
  readonly ReturnID: string;
  /** When its first step began, in Unix milliseconds. */
  readonly BeganMs: number;
  /** The confirmed commits, by volume. */
  readonly Results: Readonly<Record<string, BackupOrderResult>>;
}

/** A restore or move, as its steps see it. */
export type RelocationRun = BackupRun<RelocationArgs, Relocation>;

/** Returns the request with which a stored restore or move chooses or checks its node. */
export const destinationRequest = (
  { context, args }: Pick<RelocationRun, 'context' | 'args'>,
  state: StateReader,
  wanted: string,
): DestinationRequest => ({
  sources: storedSources(state, args.Listing.VolumeIDs ?? []),
  wanted,
  isMove: args.Listing.Kind === 'move',
  resetsReplicas: args.Seeds,
  context,
});

/** Returns a volume's stored row. @throws AppError `not-found` */
export function volumeRow(state: StateReader, id: string): BackupSourceRow {
  const row = state.get('backupSources', id);
  if (row) return row;
  throw new AppError('not-found', 'the volume no longer exists');
}

/** Returns the row of the volume whose backups a restore of the volume `id` reads. */
export const originRow = (state: StateReader, args: RelocationArgs, id: string): BackupSourceRow =>
  volumeRow(state, args.CopyOf || args.CloneOf || id);

/** Plans a volume's transfer to a node. */
export function planTransfer(
  tx: Tx,
  { source, node, args }: { readonly source: Source; readonly node: Node; readonly args: RelocationArgs },
  { uuid }: Stamp,
): Transfer {
  const { row, nodeId } = source;
  // The operation may have waited for a purge.
  requireNoDeletion(tx, row.ID);
  const { Kind, Backup } = args.Listing;
  const { kind, spec, replaces } = arrivalOn(node, source, volumeSources(tx));
  if (replaces) updateBackupSource(tx, replaces, {});

  const origin = originRow(tx, args, row.ID);
  const backup = origin.Backups.find(({ ID }) => ID === Backup);
  const copy =
    Kind === 'move' || Backup === ownFiles
      ? { NodeID: nodeId, ID: '' }
      : origin.Copies.find(({ ID }) => ID === Backup);
  if (!backup && !copy && Backup !== 'empty') throw new AppError('not-found', `backup ${Backup} has expired`);

  const LoadsDump = backup?.Mode === 'dump' && args.CloneOf === '';
  if (LoadsDump) requireAbleNode(tx, row, node);

  const replaced = nodeId === node.ID ? row : replaces;
  return {
    ID: row.ID,
    OldNodeID: nodeId,
    Generation: row.Generation,
    WasCutOff: isUnreachable(tx, nodeId),
    NodeID: node.ID,
    Kind: kind,
    Spec: spec ?? null,
    Replaces: replaced?.ID ?? '',
    // Docker's names are not per namespace, so one that this namespace never used may be another's.
    MustBeNew:
      kind === 'docker' &&
      !replaced &&
      !row.Copies.some(({ NodeID, Pending }) => Pending && NodeID === node.ID),
    From: copy ? { NodeID: copy.NodeID, CopyID: copy.ID } : null,
    LoadsDump,
    AwaitedDump: replaced !== undefined && lacksDump(replaced),
    StageID: uuid(),
    CopyID: uuid(),
  };
}

/** @throws AppError if a dump needs the recipe of the volume's image, and the node can't use that */
function requireAbleNode(state: StateReader, row: BackupSourceRow, node: Node): void {
  if (!row.Database || nodeSupports(node, 'imageRecipes')) return;
  const uses = groupsUsing(state, row).flatMap((each) => each.uses);
  if (uses.some((use) => backupBlockOf(use)?.Mode === 'dump')) return;
  throw new AppError(
    'unsupported',
    `node ${node.Name} cannot load a dump with the recipe of an image: upgrade it, or choose another node`,
  );
}

/** Records a copy of a volume on a node, unless one with that ID is known. */
export function addCopy(tx: Tx, id: string, copy: Omit<KeptCopy, 'NodeName' | 'Path'>): void {
  const { ReplicaOf, StoppedAs: Member } = volumeRow(tx, id);
  const added = {
    ...copy,
    ...(ReplicaOf && Member ? { Member } : {}),
    NodeName: tx.node(copy.NodeID)?.Name ?? '',
    Path: '',
  };
  updateBackupSource(tx, volumeRow(tx, id), ({ Copies }) =>
    Copies.some(({ ID }) => ID === copy.ID) ? {} : { Copies: [added, ...Copies] },
  );
}

/** Records where the destination has kept what it replaced, or with '' that it has kept nothing. */
export function recordKeptPath(tx: Tx, { ID, CopyID }: Transfer, Path: string): void {
  updateBackupSource(tx, volumeRow(tx, ID), ({ Copies }) => ({
    Copies: Copies.filter((copy) => copy.ID !== CopyID || Path !== '').map((copy) =>
      copy.ID === CopyID ? { ...copy, Path } : copy,
    ),
  }));
}

/** Before a node replaces a volume, records the copy that it will keep, in case its response never arrives. */
export function recordIntent(
  tx: Tx,
  { ID, NodeID, CopyID, Replaces, LoadsDump }: Transfer,
  { nowIso }: Stamp,
): void {
  // Another volume of that name has writes of its own.
  const Diverged =
    (Replaces !== '' && Replaces !== ID) ||
    volumeRow(tx, ID).Copies.some(
      (copy) => (copy.Pending || copy.InPlace) && copy.Diverged && copy.NodeID === NodeID,
    );
  addCopy(tx, ID, { ID: CopyID, NodeID, Time: nowIso, Pending: false, Diverged });
  if (LoadsDump && Replaces !== '')
    updateBackupSource(tx, volumeRow(tx, Replaces), (row) =>
      lacksDump(row) ? {} : { AwaitsDump: true, DeferredDump: null },
    );
}

/** Makes the destination's copy the volume. The old node sets its own aside as soon as it can be reached. */
export function recordSwitch(
  tx: Tx,
  transfer: Transfer,
  { result, args }: { readonly result: BackupOrderResult; readonly args: RelocationArgs },
  stamp: Stamp,
): void {
  const { nowNs, nowMs, nowIso, uuid } = stamp;
  const { ID, OldNodeID, NodeID, Kind, Spec: spec, Replaces } = transfer;
  const row = volumeRow(tx, ID);
  if (!tx.namespace(row.Namespace)) throw new AppError('not-found', `namespace ${row.Namespace} was deleted`);

  const Spec =
    spec &&
    putHostVolume(tx, {
      ...spec,
      State: '',
      HostPath: result.HostPath,
      CapacityBytes: spec.PluginID === '' ? spec.CapacityBytes : result.CapacityBytes,
      CreateTime: spec.CreateTime || nowNs,
      ModifyTime: nowNs,
    });
  if (Replaces !== '' && Replaces !== ID)
    updateBackupSource(tx, volumeRow(tx, Replaces), { NodeID: '', Generation: 0, IsIncomplete: false });

  recordKeptPath(tx, transfer, result.KeptPath);
  if (result.TookCopy) recordKeptPath(tx, { ...transfer, CopyID: args.Listing.Backup }, '');
  updateBackupSource(tx, row, ({ Copies }) => ({
    Kind,
    NodeID: Kind === 'host' ? '' : NodeID,
    IsIncomplete: false,
    IsOutdated: false,
    SwitchedMs: nowMs,
    Spec,
    Copies: Copies.filter((copy) => !(copy.Pending || copy.InPlace) || copy.NodeID !== NodeID),
  }));

  const isRestore = args.Listing.Kind === 'restore';
  if (OldNodeID !== '' && OldNodeID !== NodeID) {
    const Diverged = isRestore && (transfer.WasCutOff || isUnreachable(tx, OldNodeID));
    const copy = { ID: uuid(), NodeID: OldNodeID, Time: nowIso, Pending: row.Kind !== 'static', Diverged };
    if (copy.Pending) addCopy(tx, ID, copy);
    else if (Diverged) addCopy(tx, ID, { ...copy, InPlace: true });
  }
  if (isRestore) recordRestoredData(tx, { row, transfer, args }, stamp);
}

/** Records that a restore has replaced a volume's data, and whether a dump must still be loaded. */
function recordRestoredData(
  tx: Tx,
  { row, transfer, args }: { row: BackupSourceRow; transfer: Transfer; args: RelocationArgs },
  { nowMs, nowIso }: Stamp,
): void {
  const { LoadsDump } = transfer;
  const { Backup } = args.Listing;
  const ReturnsTo = LoadsDump ? rollbackTarget(tx, transfer) : null;
  if (args.Seeds) outdateOtherMembers(tx, row, nowMs);
  updateBackupSource(tx, row, ({ Copies, Shrinks = [] }) => ({
    AwaitsDump: LoadsDump,
    ReturnsTo,
    ...(!args.IsReturn && { UndoneLoad: null }),
    DeferredDump: LoadsDump && !args.CopyOf && !dumpLoader(tx, row) ? { Backup, EndedMs: 0 } : null,
    HasData: args.Seeds === true,
    BehindSinceMs: 0,
    RestoredMs: nowMs,
    // Restoring what was kept for a decision is that decision.
    Shrinks: Shrinks.filter((shrink) => shrink.Backup !== Backup),
    Copies: Copies.map((copy) =>
      copy.ID === Backup && copy.Diverged ? { ...copy, Diverged: false, Dismissed: nowIso } : copy,
    ),
  }));
}

/** Returns the data to roll back to if a dump fails to load. Of replicas, only the primary's has all writes. */
function rollbackTarget(state: StateReader, transfer: Transfer): Required<BackupSourceRow>['ReturnsTo'] {
  const { ID, CopyID, OldNodeID, NodeID, AwaitedDump } = transfer;
  const row = volumeRow(state, ID);
  const hasMoved = OldNodeID !== NodeID;
  if (hasMoved ? lacksDump(row) : AwaitedDump) return row.ReturnsTo ?? null;

  const primary = siblingsOf(state, row).find(
    (each) => each.StoppedAs === 'primary' && !hasOutdatedFiles(each),
  );
  if (primary) return { VolumeID: primary.ID, CopyID: ownFiles };

  const copy = row.Copies.find((each) =>
    hasMoved ? each.Pending && !each.Diverged && each.NodeID === OldNodeID : each.ID === CopyID,
  );
  return copy && (!row.ReplicaOf || copy.Member === 'primary') ? { VolumeID: ID, CopyID: copy.ID } : null;
}

/** Marks the other replicas as outdated, and deletes the group's catalog keys, which name a former leader. */
function outdateOtherMembers(tx: Tx, row: BackupSourceRow, nowMs: number): void {
  for (const other of siblingsOf(tx, row))
    updateBackupSource(tx, other, { HasData: false, IsOutdated: true, AwaitsDump: false });
  if (row.ReplicaOf)
    deleteTree(tx, `${jobKeyPrefix(row.Namespace, row.ReplicaOf.JobID)}${row.ReplicaOf.TaskGroup}/`, nowMs);
}
