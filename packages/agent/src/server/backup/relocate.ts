// SPDX-License-Identifier: MPL-2.0
// Carries out a restore or a move. The new contents are staged on the destination first, so that any failure before the
// switch leaves the volume as it was.

import type { BackupOrderResult, KeptCopy, Node } from '@serai/api';
import { AppError, must } from '#base';
import { type BackupSourceRow, endDumpWait, putHostVolume, type Tx, updateBackupSource } from '#state';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { nodeVolumeOrder } from '../volumes/volume-writes.ts';
import type { OperationRun } from './context.ts';
import { type Arrival, arrivalOn } from './destination.ts';
import { holdVolumes, liveUsers, needsStopping, releaseVolumes } from './holds.ts';
import { NodeOrder, orderedVolume } from './node-order.ts';
import { labelOf, volumeSources } from './sources.ts';
import { openTarget } from './target.ts';

/** Timeout in milliseconds for the tasks of a volume that is moved or restored to stop. After it, the operation fails. */
const volumeStopTimeoutMs = 900_000;
/** Milliseconds for which the switch waits until the destination offers the volume, so that its jobs are placed at once. */
const offerWaitMs = 15_000;
const pollMs = 100;

/** A volume on its way to the destination. */
interface Transfer extends Arrival {
  readonly order: NodeOrder;
  /** The node and the kept copy, or '' for the volume itself, whose files are relayed. Undefined for a backup. */
  readonly from: { readonly NodeID: string; readonly CopyID: string } | undefined;
  readonly isDump: boolean;
  /** Whether the new contents still lack a dump. A move does not make up for one that failed to load. */
  readonly awaitsDump: boolean;
  /** The ID under which the destination keeps what is replaced. */
  readonly copyId: string;
}

/** Carries out a restore or a move. */
export async function relocate(run: OperationRun): Promise<void> {
  const { context, operation } = run;
  const ids = operation.VolumeIDs ?? [];
  await run.exclusively(ids, async () => {
    const state = context.store.snapshot();
    const node = state.node(operation.NodeID);
    if (!node) throw new AppError('not-found', `node ${operation.NodeName} is no longer in the cluster`);
    const all = volumeSources(state);
    const sources = all.filter(({ row }) => ids.includes(row.ID));
    if (sources.length < ids.length) throw new AppError('not-found', 'the volume no longer exists');
    const transfers: Transfer[] = [];
    const dumps = new Map<Transfer, NodeOrder>();
    try {
      for (const source of sources) transfers.push(await begin(run, node, arrivalOn(node, source, all)));
      for (const transfer of transfers.filter(({ isDump }) => isDump))
        dumps.set(transfer, await fetchDump(run, node, transfer));
      for (const dump of dumps.values()) await dump.until('staged');
      await switchOver(run, node, transfers);
      for (const [{ source }, dump] of dumps) await loadDump(run, source.row, dump);
    } finally {
      for (const { order } of transfers) order[Symbol.dispose]();
      for (const dump of dumps.values()) dump[Symbol.dispose]();
    }
  });
}

/** Has the destination begin to stage a volume's new contents. */
async function begin(run: OperationRun, node: Node, arrival: Arrival): Promise<Transfer> {
  const { context, operation, signal } = run;
  const { source, kind, spec, replaces } = arrival;
  const { row, nodeId } = source;
  const backup = row.Backups.find(({ ID }) => ID === operation.Backup);
  const copy = row.Copies.find(({ ID }) => ID === operation.Backup);
  const isMove = operation.Kind === 'move';
  if (!isMove && !backup && !copy && operation.Backup !== 'empty')
    throw new AppError('not-found', `backup ${operation.Backup} has expired`);
  const from = isMove ? { NodeID: nodeId, CopyID: '' } : copy && { NodeID: copy.NodeID, CopyID: copy.ID };
  const isDump = backup?.Mode === 'dump';
  const open = backup && !isDump ? openTarget(context) : undefined;
  const copyId = context.random.uuid();
  const wasHere =
    nodeId === node.ID || row.Copies.some(({ NodeID, Pending }) => Pending && NodeID === node.ID);
  const order = await NodeOrder.start(
    {
      NodeID: node.ID,
      Action: 'receive',
      Volumes: [{ ...orderedVolume(row, open), Kind: kind }],
      ...(open && { Target: open.target }),
      Backup: from ? '' : open ? operation.Backup : 'empty',
      CopyID: copyId,
      Create: spec ? nodeVolumeOrder(spec, context.options.region) : null,
      // Docker's names are not per namespace, so one that this namespace never used may be another's.
      MustBeNew: kind === 'docker' && !wasHere && !replaces,
    },
    {
      context,
      signal,
      onProgress: (progress) => run.report(labelOf(row), progress),
      onWaiting: () =>
        run.report(`node ${node.Name}`, {
          Step: 'waiting until it responds or is marked down',
          DoneBytes: 0,
          TotalBytes: 0,
        }),
    },
  );
  run.report(`node ${node.Name}`, undefined);
  return { ...arrival, order, from, isDump, awaitsDump: isMove ? row.AwaitsDump : isDump, copyId };
}

async function switchOver(run: OperationRun, node: Node, transfers: readonly Transfer[]): Promise<void> {
  const { context, operation } = run;
  const { writes, clock, store } = context;
  const rows = transfers.flatMap(({ source, replaces }) =>
    replaces ? [source.row, replaces] : [source.row],
  );
  // A restore's tasks keep running until the data is ready. A move copies only what they have finished writing.
  const stoppedEarly = operation.Kind === 'move' ? await stopUsers(run, rows) : undefined;
  for (const transfer of transfers) await stage(run, transfer);
  const pausedMs = stoppedEarly ?? (await stopUsers(run, rows));
  const intent = stampFor(context);
  await writes.write('prepare volume switch', (tx) => {
    const stamp = intent();
    for (const transfer of transfers) recordIntent(tx, { transfer, node }, stamp);
  });
  const results = new Map<Transfer, BackupOrderResult>();
  for (const transfer of transfers) {
    await transfer.order.send({ Signal: 'commit' });
    results.set(transfer, must((await transfer.order.until('done'))[0], 'result of the node'));
  }
  const isOffered = ({ spec }: Transfer): boolean =>
    !spec || store.snapshot().node(node.ID)?.HostVolumes?.[spec.Name]?.ID === spec.ID;
  for (let waitedMs = 0; waitedMs < offerWaitMs && !transfers.every(isOffered); waitedMs += pollMs)
    await clock.sleep(pollMs, run.signal);
  const outcome = stampFor(context);
  await writes.write('switch volume', (tx) => {
    const stamp = outcome();
    for (const [transfer, result] of results) recordSwitch(tx, { transfer, node, result }, stamp);
    releaseVolumes(tx, operation.ID, stamp);
  });
  if (pausedMs >= 0) run.notePause(clock.monotonicMs() - pausedMs);
}

/** Holds the volumes and waits until their tasks have stopped. Returns when that began, or -1 if none was running. */
async function stopUsers(run: OperationRun, rows: readonly BackupSourceRow[]): Promise<number> {
  const { context, operation, signal } = run;
  const { clock, store, writes } = context;
  const beganMs = clock.monotonicMs();
  const hadUsers = liveUsers(store.snapshot(), rows).length > 0;
  run.report('tasks', { Step: 'stopping', DoneBytes: 0, TotalBytes: 0 });
  for (let isFirst = true; ; isFirst = false) {
    const state = store.snapshot();
    const users = liveUsers(state, rows);
    if (isFirst || users.some((alloc) => needsStopping(state, alloc))) {
      const stamp = stampFor(context);
      await writes.write('hold volume', (tx) => holdVolumes(tx, rows, operation.ID, stamp()));
    } else if (users.length === 0) break;
    if (clock.monotonicMs() - beganMs > volumeStopTimeoutMs)
      throw new AppError('timeout', `allocation ${users[0]?.ID.slice(0, 8)} did not stop`);
    await clock.sleep(pollMs, signal);
  }
  run.report('tasks', undefined);
  return hadUsers ? beganMs : -1;
}

/** Relays the files from their node if they come from one, and waits until the destination has them on its disk. */
async function stage({ context, signal }: OperationRun, { source, from, order }: Transfer): Promise<void> {
  if (from) {
    await NodeOrder.carryOut(
      { ...from, Action: 'send', Volumes: [orderedVolume(source.row)] },
      { context, signal, onPayload: (Payload) => order.send({ Payload }) },
    );
    await order.send({ Signal: 'end' });
  }
  await order.until('staged');
}

const copyOn = (
  NodeID: string,
  NodeName: string,
  fields: Pick<KeptCopy, 'ID' | 'Time' | 'Pending'>,
): KeptCopy => ({
  ...fields,
  NodeID,
  NodeName,
  Path: '',
});

/** Records what the destination is about to hold, so that it is cleaned up even if the switch never happens. */
function recordIntent(tx: Tx, { transfer, node }: { transfer: Transfer; node: Node }, stamp: Stamp): void {
  const { source, kind, copyId } = transfer;
  const Time = stamp.nowIso;
  const replaced = copyOn(node.ID, node.Name, { ID: copyId, Time, Pending: false });
  const leftover = copyOn(node.ID, node.Name, { ID: stamp.uuid(), Time, Pending: true });
  // A Docker volume that the node refuses to replace is not this one's to retire.
  const mayRemain = source.nodeId !== node.ID && kind === 'host';
  updateBackupSource(tx, source.row, ({ Copies }) => ({
    Copies: [replaced, ...(mayRemain ? [leftover] : []), ...Copies],
  }));
}

/** Makes the destination's copy the volume. The old node sets its own aside as soon as it can be reached. */
function recordSwitch(
  tx: Tx,
  { transfer, node, result }: { transfer: Transfer; node: Node; result: BackupOrderResult },
  stamp: Stamp,
): void {
  const { source, kind, spec, replaces, awaitsDump, copyId } = transfer;
  const { row, nodeId } = source;
  if (!tx.namespace(row.Namespace)) throw new AppError('not-found', `namespace ${row.Namespace} was deleted`);
  const Spec =
    spec &&
    putHostVolume(tx, {
      ...spec,
      HostPath: result.HostPath,
      CapacityBytes: spec.PluginID === '' ? spec.CapacityBytes : result.CapacityBytes,
      CreateTime: spec.CreateTime || stamp.nowNs,
      ModifyTime: stamp.nowNs,
    });
  if (replaces) updateBackupSource(tx, replaces, () => ({ NodeID: '', Pinned: false }));
  const isLeft = nodeId !== '' && nodeId !== node.ID && row.Kind !== 'static';
  const fields = { ID: stamp.uuid(), Time: stamp.nowIso, Pending: true };
  updateBackupSource(tx, row, ({ Copies }) => ({
    Kind: kind,
    NodeID: kind === 'host' ? '' : node.ID,
    Spec: Spec ?? null,
    AwaitsDump: awaitsDump,
    Copies: [
      ...(isLeft ? [copyOn(nodeId, tx.node(nodeId)?.Name ?? '', fields)] : []),
      ...Copies.map((copy) => (copy.ID === copyId ? { ...copy, Path: result.KeptPath } : copy)).filter(
        (copy) => (copy.Pending ? copy.NodeID !== node.ID : copy.ID !== copyId || copy.Path !== ''),
      ),
    ],
  }));
}

/** Has the destination begin to download a dump. It loads it only on `commit`. */
async function fetchDump(run: OperationRun, node: Node, { source, kind }: Transfer): Promise<NodeOrder> {
  const { context, operation, signal } = run;
  const { row } = source;
  const open = openTarget(context);
  return await NodeOrder.start(
    {
      NodeID: node.ID,
      Action: 'load',
      Volumes: [{ ...orderedVolume(row, open), Kind: kind }],
      Target: open.target,
      Backup: operation.Backup,
    },
    { context, signal, onProgress: (progress) => run.report(`the dump of ${labelOf(row)}`, progress) },
  );
}

async function loadDump(
  { context, report }: OperationRun,
  row: BackupSourceRow,
  dump: NodeOrder,
): Promise<void> {
  report(labelOf(row), undefined);
  await dump.send({ Signal: 'commit' });
  await dump.until('done');
  const nowNs = context.clock.nowNs();
  await context.writes.write('load dump', (tx) => endDumpWait(tx, row.ID, nowNs));
}
