// SPDX-License-Identifier: MPL-2.0
// The operations that restore and move volumes. The new contents are staged on the destination while the tasks run, so
// any failure before the switch leaves the volume as it was.

import {
  backupOperationText,
  forPreviousRelease,
  type Node,
  nodeConditions,
  type Operation,
  serverAttribute,
} from '@serai/api';
import { AppError, backoffMs, must } from '#base';
import { deferredDump, volumeState, withoutReplicaIndex } from '#model';
import {
  type BackupSourceRow,
  cancelOperation,
  type OperationRow,
  relocationsOf,
  requireSettledVolume,
  type Tx,
  updateBackupSource,
  updateOperation,
  volumeLock,
} from '#state';
import type { Principal } from '../authz/principal.ts';
import { sourceBackup } from '../backup/back-up.ts';
import type { BackupContext } from '../backup/context.ts';
import { whileReconnecting } from '../backup/node-order.ts';
import {
  awaitWork,
  type BackupKind,
  coverageOf,
  logEffectOnTasks,
  replacePermissions,
  startHeartbeat,
} from '../backup/operation.ts';
import { rehearsal, rehearsalLock } from '../backup/rehearsal.ts';
import { repositoryCheck } from '../backup/repositories.ts';
import { isWaitingMove } from '../backup/waiting-moves.ts';
import type { Stamp } from '../core/stamp.ts';
import { startOperation } from '../operations/start.ts';
import { requireUsableFiles } from '../volumes/holds.ts';
import { requireProvenVersion, requireSpareMember } from '../volumes/replicas/replica-health.ts';
import { hasIntactSibling, siblingsOf } from '../volumes/replicas/replica-set.ts';
import {
  isPerNode,
  isUnreachable,
  type Source,
  sourceOf,
  storedSources,
  volumeSources,
} from '../volumes/sources.ts';
import { awaitReady } from './await-ready.ts';
import { arrivalOn, chooseDestination, placementWarning } from './destination.ts';
import { pullAhead } from './pull-ahead.ts';
import { chooseBackup, movedWith, requireMovable, requireRecreatable } from './requests.ts';
import { cancelRestOfSeed, recordRestore, rollBackFailedLoad } from './restore-outcome.ts';
import { removeStages, switchOver, undoSwitch } from './switch.ts';
import {
  destinationRequest,
  ownFiles,
  planTransfer,
  type Relocation,
  type RelocationArgs,
  type RelocationRun,
  volumeRow,
} from './transfer.ts';
import { ordersOf, type TransferOrders } from './transfer-orders.ts';

/** Milliseconds of copying after which the images are pulled again, since a node keeps unused ones only for a while. */
const pullAgainMs = 600_000;
const deferredLoadBackoff = { minMs: 5_000, maxMs: 300_000 };

/** Returns a step that is repeated if the connection to a node breaks. */
const reconnectingStep =
  (work: (run: RelocationRun) => Promise<void>) =>
  (run: RelocationRun): Promise<void> =>
    whileReconnecting(run, () => awaitWork(run, work(run)));

/** The move of the volumes that some allocations use. */
export const volumeMove: BackupKind<RelocationArgs, Relocation> = {
  name: 'volume-move',
  preempts: [sourceBackup.name, repositoryCheck.name, rehearsal.name],
  permissions: replacePermissions,
  // A leader of the previous release continues only operations whose steps it knows by name.
  steps: {
    stage: {
      description: 'Pull the images and copy the data while the tasks run',
      run: reconnectingStep(stage),
    },
    switch: { description: 'Stop the tasks and put the data in place', run: reconnectingStep(switchOver) },
    clean: { description: 'Clean up, and wait for the services', run: reconnectingStep(finish) },
  },
  undo: reconnectingStep(undoSwitch),
};

/** The restore of a volume. */
export const volumeRestore: typeof volumeMove = {
  ...volumeMove,
  name: 'volume-restore',
  undo: reconnectingStep(async (run) => {
    // A rollback gives up the locks before this restore ends.
    if (run.args.CopyOf) await run.save((tx) => void cancelRestOfSeed(tx, run.stored()));
    await undoSwitch(run);
    await rollBackFailedLoad(run, (tx, request, stamp) =>
      startRelocation(tx, { ...request, context: run.context, by: null, isRollback: true }, stamp),
    );
  }),
  onEnd: (tx, ended, { nowMs }) => {
    if (ended.Status === 'succeeded') recordRestore(tx, ended);
    else if (ended.Args.IsDeferred) scheduleLoadRetry(tx, ended, nowMs);
    else cancelRestOfSeed(tx, ended);
  },
};

/** Records a failed attempt at a dump that is still deferred, and when to try again. */
function scheduleLoadRetry(tx: Tx, failed: OperationRow<RelocationArgs>, nowMs: number): void {
  for (const { row } of storedSources(tx, failed.Args.Listing.VolumeIDs ?? [])) {
    const Backup = deferredDump(row);
    const count = volumeState(row).deferral?.Failure?.Count ?? 0;
    const RetryMs = nowMs + backoffMs(deferredLoadBackoff, count);
    const Failure = { Error: failed.Error, Count: count + 1, RetryMs };
    if (Backup) updateBackupSource(tx, row, { DeferredDump: { Backup, EndedMs: 0, Failure } });
  }
}

/** Describes a restore, or without a backup a move, for `serai backup list`. */
function listingOf(rows: readonly BackupSourceRow[], Backup: string, node: Node) {
  const Kind = Backup === '' ? 'move' : 'restore';
  return { ...coverageOf(rows), Kind, Backup, NodeID: node.ID, NodeName: node.Name };
}

interface RelocationRequest {
  readonly context: BackupContext;
  readonly sources: readonly Source[];
  /** A node's name or ID prefix, or '' for the best one. */
  readonly wanted: string;
  /** The ID of a backup or kept copy, or `empty`. A move has none. */
  readonly backup?: string;
  readonly cloneOf?: string;
  /** The volume of another job that has the backup, and the lock that the restores of one request share. */
  readonly copyOf?: { readonly id: string; readonly lock: string };
  readonly isRollback?: boolean;
  readonly by: Principal | OperationRow | null;
}

/** Starts a restore or move. @throws AppError if no node suits, or another one is under way */
export function startRelocation(
  tx: Tx,
  { context, sources, wanted, backup = '', cloneOf = '', copyOf, isRollback = false, by }: RelocationRequest,
  stamp: Stamp,
): Operation {
  const isMove = backup === '';
  const rows = sources.map(({ row }) => row);
  // Restoring one replica resets them all, unless it is only emptied to copy the data of the others.
  const resetsReplicas =
    !isMove && rows.some((row) => row.ReplicaOf && (backup !== 'empty' || !hasIntactSibling(tx, row)));
  if (resetsReplicas) for (const row of rows) requireProvenVersion(tx, row);
  else for (const source of sources) requireSpareMember(tx, source);
  const node = chooseDestination(tx, { sources, wanted, isMove, resetsReplicas, context });

  const all = volumeSources(tx);
  const locked = [...rows, ...sources.flatMap((source) => arrivalOn(node, source, all).replaces ?? [])];
  if (resetsReplicas) locked.push(...rows.flatMap((row) => siblingsOf(tx, row)));
  // A move may be queued behind the very release that needs this restore.
  const canPreempt = (other: OperationRow): boolean => !isMove && isWaitingMove(tx, other);
  for (const row of locked) {
    const conflicting = relocationsOf(tx, row.ID).find((other) => !canPreempt(other));
    requireSettledVolume(tx, row, conflicting);
  }
  const preempted = locked.flatMap(({ ID }) => relocationsOf(tx, ID));
  if (isMove) for (const row of rows) requireUsableFiles(row);

  // This stores the rows of volumes that have none yet.
  for (const row of rows) updateBackupSource(tx, row, {});
  const Listing = listingOf(rows, backup, node);
  // In the restore of a cluster or the rebuilding of a member, a service may need volumes whose turn comes later.
  const AwaitsServices = isMove || (cloneOf === '' && by !== null && 'acl' in by);
  const request = {
    kind: isMove ? volumeMove : volumeRestore,
    namespace: Listing.Namespace,
    description: backupOperationText(Listing),
    locks: [
      ...locked.flatMap(({ ID }) => [volumeLock(ID), rehearsalLock(ID)]),
      ...(copyOf ? [copyOf.lock] : []),
    ],
    // A release may be waiting for a member that the servers rebuild.
    volumes: { TakesVolumes: rows.map(({ Name }) => withoutReplicaIndex(Name)), Overtakes: by === null },
    args: {
      Listing,
      IsAnyNode: wanted === '',
      CloneOf: cloneOf,
      ...(copyOf && { CopyOf: copyOf.id }),
      Seeds: resetsReplicas,
      AwaitsServices,
      IsReturn: isRollback,
    },
    by,
  };
  for (const { ID } of preempted) cancelOperation(tx, ID, `it gave way to the ${request.description}`);
  return startOperation(tx, request, stamp);
}

/** Starts a restore that only loads a volume's deferred dump. */
export function startDeferredLoad(tx: Tx, id: string, stamp: Stamp): void {
  const source = sourceOf(tx, volumeRow(tx, id));
  const { row, nodeId } = source;
  const Backup = must(deferredDump(row), 'deferred dump');
  const node = must(tx.node(nodeId), 'node');
  const Listing = listingOf([row], Backup, node);
  const args = { Listing, IsAnyNode: false, CloneOf: '', IsDeferred: true };
  const request = {
    kind: volumeRestore,
    namespace: row.Namespace,
    description: backupOperationText(Listing),
    locks: [volumeLock(id), rehearsalLock(id)],
    volumes: { TakesVolumes: [withoutReplicaIndex(row.Name)], Overtakes: true },
    args,
    by: null,
    steps: ['switch'],
  };

  const Data = { Phase: 'switched', Transfers: [planTransfer(tx, { source, node, args }, stamp)] };
  // A queued move waits for the release, which waits for this load.
  const goesFirst = relocationsOf(tx, id).length > 0;
  updateOperation(tx, startOperation(tx, request, stamp).ID, goesFirst ? { Data, Sequence: 0 } : { Data });
}

/** Plans the transfers and copies the data while the tasks run. If the chosen node is lost, it chooses another. */
async function stage(run: RelocationRun): Promise<void> {
  using _heartbeat = await startHeartbeat(run);
  const { Listing, IsAnyNode } = run.args;
  if (!run.stored().Data.Transfers) await planTransfers(run, Listing.NodeID);
  try {
    await stageAhead(run);
  } catch (error) {
    // A machine that has just failed still counts as ready, so the servers may have chosen it.
    const { NodeID, NodeName } = must(run.stored().Data.Node, 'destination');
    if (!IsAnyNode || !isUnreachable(run.context.store.snapshot(), NodeID)) throw error;
    await run.log(`Node ${NodeName} is lost: repeating the ${Listing.Kind} on another node`);
    await planTransfers(run, '');
    await stageAhead(run);
  }
}

/** Plans and stores the transfer of each volume to a node, or with '' to the best one. */
async function planTransfers(run: RelocationRun, nodeId: string): Promise<void> {
  const { args, id, save } = run;
  await save((tx, stamp) => {
    const sources = (args.Listing.VolumeIDs ?? []).map((each) => sourceOf(tx, volumeRow(tx, each)));
    for (const source of sources) revalidate(tx, source, run);
    const node = tx.node(nodeId) ?? chooseDestination(tx, destinationRequest(run, tx, nodeId));
    const Node = { NodeID: node.ID, NodeName: node.Name };
    updateOperation(tx, id, { Description: backupOperationText({ ...args.Listing, ...Node }) });
    return {
      Node,
      BeganMs: stamp.nowMs,
      Transfers: sources.map((source) => planTransfer(tx, { source, node, args }, stamp)),
    };
  });
}

/** Repeats the request's checks, since a project may have changed the volume while the operation was queued. */
function revalidate(tx: Tx, source: Source, { context, args }: RelocationRun): void {
  const { Kind, Backup, VolumeIDs } = args.Listing;
  if (Kind === 'restore') {
    if (!source.volume) requireRecreatable(tx, source, context.options.region);
    if (args.CloneOf === '' && !args.CopyOf && Backup !== ownFiles) chooseBackup(tx, source, Backup);
    return;
  }

  requireMovable(tx, source);
  const others = volumeSources(tx).filter(
    (each) => each.row.ID !== source.row.ID && !each.row.ReplicaOf && !isPerNode(each),
  );
  if (movedWith(source, [source, ...others]).some(({ row }) => !VolumeIDs?.includes(row.ID)))
    throw new AppError('conflict', 'its tasks now use another volume too: run the command again');
}

/** Fails a move whose tasks can no longer run on its node, and warns of that in a restore, or of a full disk. */
async function checkDestination({ context, args, stored, warn }: RelocationRun): Promise<void> {
  const state = context.store.snapshot();
  const { NodeID, NodeName } = must(stored().Data.Node, 'destination');
  const request = destinationRequest({ context, args }, state, NodeID);

  const node = request.isMove ? chooseDestination(state, request) : state.node(NodeID);
  const problem = node && !request.isMove && placementWarning(state, node, request);
  if (problem) await warn(`The volume's tasks will not be able to start on node ${NodeName}: ${problem}`);

  // A machine with a server reports its disks as that server.
  const server = context.serverReports.all.find(({ id }) => id === node?.Attributes?.[serverAttribute]);
  const conditions = server?.conditions ?? nodeConditions(node?.Attributes ?? null);
  if (conditions.some(({ id }) => id.startsWith('disk-space-')))
    await warn(`Node ${NodeName} is short of disk space, so the data may not fit: see "serai attention"`);
}

/** Fails if the files to relay don't fit on the destination, and warns if the data may not. Its node checks a backup. */
async function checkSpace({ stored, warn }: RelocationRun, all: readonly TransferOrders[]): Promise<void> {
  let measured = 0;
  for (const orders of all) measured += await orders.measure();
  const Bytes = measured || all.reduce((sum, { neededBytes }) => sum + neededBytes, 0);
  const problem = Bytes > 0 && (await all[0]?.send('status', { Bytes, MustFit: measured > 0 }))?.Problem;
  if (problem) await warn(`The data may not fit on node ${stored().Data.Node?.NodeName}: ${problem}`);
}

/** Checks the destination, pulls the images there, and copies as much as possible while the tasks still run. */
async function stageAhead(run: RelocationRun): Promise<void> {
  const all = ordersOf(run);
  await run.save(() => forPreviousRelease.relocation);
  if (!run.args.IsReturn) await checkSpace(run, all);

  const { clock } = run.context;
  if (run.args.AwaitsServices) {
    await checkDestination(run);
    await pullAhead(run);
  }

  const beganMs = clock.monotonicMs();
  for (const orders of all) await orders.stageAhead();
  if (run.args.AwaitsServices && clock.monotonicMs() - beganMs > pullAgainMs) await pullAhead(run);
}

/** Deletes the staging directories, logs what the user should know, and waits for the services. */
async function finish(run: RelocationRun): Promise<void> {
  await removeStages(run);
  const { Node, Results = {}, Transfers = [] } = run.stored().Data;
  if (run.args.Seeds)
    await run.log('The other members start empty, one at a time, once the restored one is healthy');
  if (run.args.CloneOf !== '')
    for (const [id, { HostPath }] of Object.entries(Results))
      await run.log(
        `The files are in ${HostPath} on node ${Node?.NodeName}. To delete them: serai volume delete -type host -namespace ${run.stored().Namespace} ${id}`,
      );
  if (run.args.CopyOf)
    for (const { ID, CopyID } of Transfers.filter((each) => Results[each.ID]?.KeptPath))
      await run.log(
        `To undo it: serai volume restore -namespace=${run.stored().Namespace} -backup=${CopyID.slice(0, 8)} ${ID.slice(0, 8)}`,
      );
  if (run.args.AwaitsServices) await awaitReady(run);
  await logEffectOnTasks(run);
}
