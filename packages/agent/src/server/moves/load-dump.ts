// SPDX-License-Identifier: MPL-2.0
// The end of a dump's restore: the task loads the dump, or it is deferred because the job does not run.

import { AppError } from '#base';
import { deferredDump } from '#model';
import { type StateReader, updateBackupSource, updateOperation } from '#state';
import { dumpLoader, isLoaderRunning } from '../backup/deferred-dump.ts';
import { releaseFromDump } from '../volumes/holds.ts';
import { labelOf } from '../volumes/sources.ts';
import { bypassAfterMs } from './bypass.ts';
import { type RelocationRun, volumeRow } from './transfer.ts';
import type { TransferOrders } from './transfer-orders.ts';

/** Loads a dump into its emptied volume. If the job is or gets stopped, it defers the load and returns false. */
export async function loadOrDefer(run: RelocationRun, orders: TransferOrders): Promise<boolean> {
  const { store, clock } = run.context;
  const { ID } = orders.transfer;
  const { Backup } = run.args.Listing;
  const rowIn = (state: StateReader = store.snapshot()) => volumeRow(state, ID);

  const isJobStopped = (state: StateReader = store.snapshot()): boolean => !dumpLoader(state, rowIn(state));
  const stopped = run.until((state, watch) => {
    watch.table('jobs');
    return isJobStopped(state);
  });
  const unlessStopped = (work: Promise<unknown>): Promise<boolean> =>
    Promise.race([work.then(() => true), stopped.then(() => false)]).catch((error: unknown) => {
      if (isJobStopped()) return false;
      throw error;
    });
  stopped.catch(() => undefined);

  // A task that does not start may need the release that waits for this restore.
  const timer = clock.every(bypassAfterMs, () => {
    if (run.stored().TakesVolumes?.length && !isLoaderRunning(store.snapshot(), rowIn()))
      run.save((tx) => void updateOperation(tx, run.id, { TakesVolumes: [] })).catch(() => undefined);
  });
  using _timer = { [Symbol.dispose]: () => timer.cancel() };

  if (!isJobStopped() && (await unlessStopped(orders.fetchDump()))) {
    if (deferredDump(rowIn()))
      await run.save(
        (tx, { nowMs }) =>
          void updateBackupSource(tx, rowIn(tx), { DeferredDump: { Backup, EndedMs: nowMs } }),
      );
    if (await unlessStopped(orders.loadDump())) {
      await run.save((tx, stamp) => releaseFromDump(tx, ID, stamp));
      return true;
    }
  }

  // The passwords to keep last only as long as this restore.
  if (run.args.CopyOf) throw new AppError('conflict', 'its job was stopped before the dump was loaded');
  await run.save((tx) => void updateBackupSource(tx, rowIn(tx), { DeferredDump: { Backup, EndedMs: 0 } }));
  await run.warnIncomplete(
    `No job runs on ${labelOf(rowIn())}, so its restore is not complete: the dump is loaded when its job next starts`,
  );
  return false;
}
