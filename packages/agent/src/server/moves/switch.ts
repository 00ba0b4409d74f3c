// SPDX-License-Identifier: MPL-2.0
// The step of a restore or move that stops the tasks and puts the new contents in place, and its undo. It is one step
// with stored phases, because a downloaded dump lasts only as long as its stream.

import { AppError, must, poll } from '#base';
import { lacksDump, volumeState } from '#model';
import {
  type BackupSourceRow,
  openOperations,
  type StateReader,
  updateBackupSource,
  updateOperation,
  volumeNodeId,
} from '#state';
import { requireRecentHeartbeat, startHeartbeat } from '../backup/operation.ts';
import { holdVolumes, liveUsers, needsStopping, releaseFromDump, releaseVolumes } from '../volumes/holds.ts';
import { recordMemberStop, requireSpareMember } from '../volumes/replicas/replica-health.ts';
import { hasIntactSibling, siblingsOf } from '../volumes/replicas/replica-set.ts';
import { isUnreachable, labelOf, sourceOf, storedSources } from '../volumes/sources.ts';
import { chooseDestination } from './destination.ts';
import { loadOrDefer } from './load-dump.ts';
import { requireRecreatable } from './requests.ts';
import {
  addCopy,
  destinationRequest,
  type RelocationRun,
  recordIntent,
  recordKeptPath,
  recordSwitch,
  type Transfer,
  volumeRow,
} from './transfer.ts';
import { ordersOf, type TransferOrders } from './transfer-orders.ts';
import { unreadyServices } from './volume-services.ts';

/** Timeout in milliseconds for the tasks of a volume that is moved or restored to stop. After it, the operation fails. */
const volumeStopTimeoutMs = 900_000;
/** Milliseconds for which the switch waits until the destination offers the volume, so that its jobs are placed at once. */
const offerWaitMs = 15_000;
const pollMs = 100;

const transfersOf = (run: RelocationRun): readonly Transfer[] => run.stored().Data.Transfers ?? [];

const pauseMs = (run: RelocationRun, nowMs: number): number =>
  Math.max(0, nowMs - (run.stored().Data.StoppedMs || nowMs));

/** Stops the tasks, puts the staged data in place and loads any dumps. It resumes from the stored phase. */
export async function switchOver(run: RelocationRun): Promise<void> {
  const all = ordersOf(run);
  const { Phase } = run.stored().Data;
  try {
    if (Phase !== 'switched') {
      requireUnchanged(run, run.context.store.snapshot());
      if (Phase !== 'committing') await prepareCommit(run, all);
      await commit(run, all);
    }

    for (const orders of all) {
      const { ID, LoadsDump } = orders.transfer;
      const row = volumeRow(run.context.store.snapshot(), ID);
      run.report(labelOf(row), undefined);
      if (!LoadsDump || !lacksDump(row)) continue;
      if (await loadOrDefer(run, orders))
        await run.save((_tx, { nowMs }) => ({ PauseMs: pauseMs(run, nowMs) }));
    }
  } finally {
    for (const orders of all) orders[Symbol.dispose]();
  }
}

/** Throws if a volume has changed since its transfer was planned, or if this operation has lost its hold on it. */
function requireUnchanged(run: RelocationRun, state: StateReader): void {
  for (const { ID, OldNodeID, Generation } of transfersOf(run)) {
    const row = volumeRow(state, ID);
    const isSame = run.stored().Data.Phase
      ? volumeState(row).heldBy === run.id
      : row.Generation === Generation && volumeNodeId(state, row) === OldNodeID;
    if (!isSame)
      throw new AppError('conflict', `${labelOf(row)} was moved, restored or deleted in the meantime`);
  }
}

/** Stops the tasks and completes the staged data. Then it enters `committing`, which can't be canceled. */
async function prepareCommit(run: RelocationRun, all: readonly TransferOrders[]): Promise<void> {
  using _heartbeat = await startHeartbeat(run);
  const isMove = run.args.Listing.Kind === 'move';
  // A restore's tasks keep running until the data is ready. A move needs all that they have written.
  if (isMove) await stopUsers(run);
  for (const orders of all) {
    if (isMove) await orders.stageRest();
    if (orders.transfer.LoadsDump) await orders.fetchDump();
  }
  if (!isMove) await stopUsers(run);

  requireRecentHeartbeat(run);
  await run.save((tx, stamp) => {
    if (tx.get('operations', run.id)?.IsCanceled) throw new AppError('canceled', 'it was canceled');
    // A job that is registered directly waits for no operation.
    for (const source of storedSources(tx, run.args.Listing.VolumeIDs ?? []))
      if (!source.volume) requireRecreatable(tx, source, run.context.options.region);
    updateOperation(tx, run.id, { Cancelable: false });
    for (const transfer of transfersOf(run)) recordIntent(tx, transfer, stamp);
    return { Phase: 'committing' };
  });
}

/** Holds the volumes and waits until their tasks have stopped. */
async function stopUsers(run: RelocationRun): Promise<void> {
  const { clock, store } = run.context;
  const ids = transfersOf(run).flatMap(({ ID, Replaces }) => [ID, Replaces || ID]);
  const rows = [...new Set(ids)].map((id) => volumeRow(store.snapshot(), id));
  if (run.args.Seeds) rows.push(...rows.flatMap((row) => siblingsOf(store.snapshot(), row)));
  if (!run.stored().Data.Phase) await hold(run, rows);

  run.report('tasks', { Step: 'stopping' });
  for (const beganMs = clock.monotonicMs(); ; await clock.sleep(pollMs, run.signal)) {
    const state = store.snapshot();
    const users = liveUsers(state, rows);
    if (users.length === 0) break;
    if (users.some((alloc) => needsStopping(state, alloc)))
      await run.save((tx, stamp) => void holdVolumes(tx, rows, run.id, stamp));
    if (clock.monotonicMs() - beganMs > volumeStopTimeoutMs)
      throw new AppError('timeout', `allocation ${users[0]?.ID.slice(0, 8)} did not stop`);
  }
  run.report('tasks', undefined);
}

/** Rechecks that the switch is safe, holds the volumes so that their tasks stop, and enters the phase `held`. */
async function hold(run: RelocationRun, rows: readonly BackupSourceRow[]): Promise<void> {
  const { context, args } = run;
  const state = context.store.snapshot();
  const { NodeID } = must(transfersOf(run)[0], 'transfer');
  // The node may have filled up during the copy.
  if (args.Listing.Kind === 'move') chooseDestination(state, destinationRequest(run, state, NodeID));

  for (const old of new Set(rows.flatMap((row) => state.node(volumeNodeId(state, row)) ?? [])))
    if (args.Listing.Kind !== 'move' && isUnreachable(state, old.ID))
      await run.log(
        `Node ${old.Name} is ${old.Status}, but its tasks may still serve and write to the old copy. Turn it off, or keep clients from it`,
      );

  await run.save((tx, stamp) => {
    // The plan may have changed to a volume that this operation has not locked.
    for (const { Replaces } of transfersOf(run).filter((each) => each.Replaces !== '')) {
      const row = volumeRow(tx, Replaces);
      if (
        volumeNodeId(tx, row) !== NodeID ||
        openOperations(tx).some(({ ID }) => ID === volumeState(row).heldBy)
      )
        throw new AppError('conflict', `${labelOf(row)} was moved, restored or deleted in the meantime`);
    }

    const UnreadyBefore = unreadyServices(tx, args.Listing.VolumeIDs ?? []).map(({ label }) => label);
    if (!args.Seeds) for (const row of rows) requireSpareMember(tx, sourceOf(tx, row));
    for (const row of rows) recordMemberStop(tx, sourceOf(tx, row));
    const StoppedMs = liveUsers(tx, rows).length > 0 ? stamp.nowMs : 0;
    holdVolumes(tx, rows, run.id, stamp);
    return { Phase: 'held', StoppedMs, UnreadyBefore };
  });
}

/** Has the destination put the staged data in place. Then it records that and releases the volumes. */
async function commit(run: RelocationRun, all: readonly TransferOrders[]): Promise<void> {
  const { clock, store } = run.context;
  for (const orders of all) {
    const { Results } = run.stored().Data;
    const result = Results?.[orders.transfer.ID] ?? (await orders.send('commit'));
    await run.save(() => ({ Results: { ...Results, [orders.transfer.ID]: result } }));
  }

  const isOffered = ({ Spec, NodeID }: Transfer): boolean =>
    !Spec || store.snapshot().node(NodeID)?.HostVolumes?.[Spec.Name]?.ID === Spec.ID;
  await poll({ clock, signal: run.signal }, { everyMs: pollMs, retries: offerWaitMs / pollMs }, async () =>
    transfersOf(run).every(isOffered),
  );

  const { Results } = run.stored().Data;
  await run.save((tx, stamp) => {
    for (const transfer of transfersOf(run))
      recordSwitch(tx, transfer, { result: must(Results?.[transfer.ID], 'result'), args: run.args }, stamp);
    releaseVolumes(tx, run.id, stamp);
    return { Phase: 'switched', PauseMs: pauseMs(run, stamp.nowMs) };
  });
}

/** Has the nodes delete a transfer's staging directories. A node that can't be reached does so after a week. */
export async function removeStages(run: RelocationRun): Promise<void> {
  for (const orders of ordersOf(run)) {
    const { NodeID, From } = orders.transfer;
    for (const id of new Set([NodeID, From?.NodeID ?? NodeID]))
      await orders.send('unstage', { NodeID: id }).catch(() => run.signal.throwIfAborted());
  }
}

/** Releases the volumes of a failed move or restore. @throws AppError if their contents may have been replaced */
export async function undoSwitch(run: RelocationRun): Promise<void> {
  const begun = run.stored().Data.Phase === 'committing' ? ordersOf(run) : [];
  const problems: string[] = [];
  for (const orders of begun)
    if (orders.transfer.Replaces !== '') problems.push(...(await undoReplacement(run, orders)));
  await run.save((tx, stamp) => void releaseVolumes(tx, run.id, stamp));
  for (const orders of begun) if (orders.transfer.Replaces === '') await undoCreation(run, orders);
  await removeStages(run);
  if (problems.length > 0) throw new AppError('conflict', problems.join('\n'));
}

/** Undoes the records of a replacement that its node has not begun. Otherwise returns what the user must do. */
async function undoReplacement(run: RelocationRun, orders: TransferOrders): Promise<string[]> {
  const { ID, CopyID, Replaces, AwaitedDump } = orders.transfer;
  const result = await orders.send('unstage').catch(() => undefined);
  const row = volumeRow(run.context.store.snapshot(), ID);
  const label = labelOf(row);
  const advice = `restore it again. What was replaced is the kept copy ${CopyID.slice(0, 8)}`;

  // A member that may have the restored data must not start beside those that have newer data.
  if (result?.Stage === 'committing' || (run.args.Seeds && result?.Stage !== '')) {
    await run.save((tx) => void updateBackupSource(tx, volumeRow(tx, Replaces), { IsIncomplete: true }));
    if (run.args.Seeds && hasIntactSibling(run.context.store.snapshot(), row))
      return [
        `${label} may be half replaced, so it stays stopped, and the other members resume with their data. Restart its node's agent. Then restore it again to take all back, or with -backup=empty to rebuild only this one`,
      ];
    return [`${label} is half replaced, so its jobs stay stopped: restart its node's agent, and ${advice}`];
  }
  if (result?.Stage !== '')
    return [`the contents of ${label} ${result ? 'were' : 'may have been'} replaced: ${advice}`];

  await run.save((tx, stamp) => {
    recordKeptPath(tx, orders.transfer, '');
    if (!AwaitedDump) releaseFromDump(tx, Replaces, stamp);
    return undefined;
  });
  return [];
}

/** Removes a volume that the commit has created, now or once its node responds, so that it does not block a repetition. */
async function undoCreation(run: RelocationRun, orders: TransferOrders): Promise<void> {
  const { ID, NodeID, StageID, Kind } = orders.transfer;
  const state = run.context.store.snapshot();
  if (volumeNodeId(state, volumeRow(state, ID)) === NodeID) return;

  const result = await orders.send('abandon').catch(() => undefined);
  await run.save((tx, { nowIso }) => {
    if (result?.Stage === '') recordKeptPath(tx, orders.transfer, result.KeptPath);
    else if (Kind === 'host' || Kind === 'docker')
      addCopy(tx, ID, { ID: StageID, NodeID, Time: nowIso, Pending: true });
    return undefined;
  });
}
