// SPDX-License-Identifier: MPL-2.0
// The leader's requests, called orders, with which nodes copy one volume to a staging directory and put it in place.

import type { BackupOrder, BackupOrderResult } from '@serai/api';
import { backupFaultOf } from '#backup';
import { must } from '#base';
import { NodeOrder, orderCall, orderedVolume } from '../backup/node-order.ts';
import { openTarget, targetForNodes } from '../backup/target.ts';
import { labelOf } from '../volumes/sources.ts';
import { nodeVolumeOrder } from '../volumes/volume-writes.ts';
import { originRow, ownFiles, type RelocationRun, type Transfer, volumeRow } from './transfer.ts';

/** Sends nodes the requests that move or restore one volume. Disposing it closes the stream of a dump. */
export class TransferOrders {
  readonly transfer: Transfer;
  readonly #run: RelocationRun;
  #dump: NodeOrder | undefined;

  constructor(run: RelocationRun, transfer: Transfer) {
    this.#run = run;
    this.transfer = transfer;
  }

  /** Sends a single request, by default to the destination, and returns its result. */
  async send(Action: string, fields: Partial<BackupOrder> = {}): Promise<BackupOrderResult> {
    using order = await this.#startOrder({ Action, ...fields });
    return must((await order.until('done'))[0], 'result of the node');
  }

  /** Returns the size of the files that are relayed. It is 0 for a backup, or if their node can't tell. */
  async measure(): Promise<number> {
    const { ID, From } = this.transfer;
    if (!From) return 0;
    const { context, signal } = this.#run;
    const Volumes = [orderedVolume(volumeRow(context.store.snapshot(), ID))];
    const result = await this.send('measure', { ...From, Volumes }).catch(() => signal.throwIfAborted());
    return result?.Bytes ?? 0;
  }

  /** Estimates the space that the destination needs, by the size of a backup. */
  get neededBytes(): number {
    const { context, args } = this.#run;
    const { ID, From, LoadsDump } = this.transfer;
    const { Backups } = originRow(context.store.snapshot(), args, ID);
    const backup = From ? Backups[0] : Backups.find((each) => each.ID === args.Listing.Backup);
    // A dump is on the disk beside the database that it becomes.
    return (backup?.Bytes ?? 0) * (LoadsDump ? 2 : 1);
  }

  /** Copies as much to the destination as is possible while the tasks run, unless an earlier leader has. */
  async stageAhead(): Promise<void> {
    if (['ahead', 'staged'].includes((await this.send('status')).Stage)) return;
    if (this.#run.args.Listing.Backup === ownFiles) return await this.#stage('all');
    const { From } = this.transfer;
    // A kept copy is staged by linking it, which works on a full disk.
    if (this.#run.args.IsReturn) await this.send('stage-kept', { Backup: 'kept', ...From });
    else await this.#stage(From?.CopyID === '' ? 'ahead' : 'all').catch(ignoreStaleStage);
  }

  /** Completes the staged copy of a moving volume, once its tasks have stopped. */
  async stageRest(): Promise<void> {
    const { Stage } = await this.send('status');
    if (Stage === 'staged') return;
    await this.#stage(Stage === 'ahead' ? 'changes' : 'all').catch((error: unknown) => {
      ignoreStaleStage(error);
      return this.#stage('all');
    });
  }

  /** Waits until the destination has the whole dump on its disk. */
  async fetchDump(): Promise<NodeOrder> {
    // After the switch, a refusal would leave the dump without any way to be restored.
    const ProtectsOthers = this.#run.stored().Data.Phase !== 'switched';
    // A node that can't keep the passwords does not know this action.
    const Action = this.#run.args.CopyOf ? 'seed' : 'load';
    this.#dump ??= await this.#startOrder({ Action, ProtectsOthers, ...this.#backupFields() });
    await this.#dump.until('staged');
    return this.#dump;
  }

  async loadDump(): Promise<void> {
    const dump = await this.fetchDump();
    await dump.send({ Signal: 'commit' });
    await dump.until('done');
  }

  [Symbol.dispose](): void {
    this.#dump?.[Symbol.dispose]();
  }

  /** Has the destination fill its staging directory. `Pass` selects the relayed files: `ahead`, `changes` or `all`. */
  async #stage(Pass: string): Promise<void> {
    using order = await this.#startOrder({ Action: 'stage', ...this.#contentFields() });
    await this.#relay(order, Pass);
    await order.until('done');
  }

  /** Streams a volume's files from the node that has them to the destination. A restore from a backup skips this. */
  async #relay(to: NodeOrder, Pass: string): Promise<void> {
    const { ID, From, StageID } = this.transfer;
    if (!From) return;
    const { context, signal } = this.#run;
    const Volumes = [orderedVolume(volumeRow(context.store.snapshot(), ID))];
    await NodeOrder.carryOut(
      { Action: 'copy', Pass, ...From, StageID, Volumes },
      { context, signal, onPayload: (Payload) => to.send({ Payload }) },
    );
    await to.send({ Signal: 'end' });
  }

  /** Returns the fields of a node's request that say what to stage: relayed files, nothing, or a backup. */
  #contentFields(): Partial<BackupOrder> {
    if (this.transfer.From) return {};
    return this.transfer.LoadsDump || this.#run.args.Listing.Backup === 'empty'
      ? { Backup: 'empty' }
      : this.#backupFields();
  }

  #backupFields(): Partial<BackupOrder> {
    const { context, args } = this.#run;
    const { ID, Kind } = this.transfer;
    const state = context.store.snapshot();
    const open = openTarget(context);
    const { Repository, Backups } = originRow(state, args, ID);
    const { Backup } = args.Listing;
    const Volumes = [orderedVolume({ ...volumeRow(state, ID), Kind, Repository }, open)];
    const { Mode = '', Bytes = 0 } = Backups.find((each) => each.ID === Backup) ?? {};
    return { Volumes, Target: targetForNodes(open), Backup, Mode, Bytes };
  }

  #startOrder(fields: Partial<BackupOrder>): Promise<NodeOrder> {
    const { context, stored } = this.#run;
    const { ID, Kind, Spec, NodeID, StageID, CopyID, MustBeNew, Replaces } = this.transfer;
    const row = volumeRow(context.store.snapshot(), ID);
    const Create = Spec && nodeVolumeOrder(Spec, context.options.region);
    const Volumes = [orderedVolume({ ...row, Kind })];
    const order = { NodeID, StageID, CopyID, MustBeNew, Create, Volumes, ...fields };

    const { Status, Data } = stored();
    // Only this node can finish what it may have begun.
    const awaitsReturn = Status === 'running' && Data.Phase === 'committing' && Replaces !== '';
    return NodeOrder.start(order, {
      ...orderCall(
        this.#run,
        `${fields.Action === 'load' || fields.Action === 'seed' ? 'the dump of ' : ''}${labelOf(row)}`,
      ),
      awaitsReturn,
    });
  }
}

function ignoreStaleStage(error: unknown): void {
  if (backupFaultOf(error) !== 'stage-stale') throw error;
}

/** Returns a sender of node requests for each volume of a restore or move. */
export const ordersOf = (run: RelocationRun): TransferOrders[] =>
  (run.stored().Data.Transfers ?? []).map((transfer) => new TransferOrders(run, transfer));
