// SPDX-License-Identifier: MPL-2.0
// The leader's duty that records missing data, loads deferred dumps, limits the waits of moves, and deletes replaced copies.

import { AppError, backoffMs, must } from '#base';
import { deferredDump, volumeState } from '#model';
import {
  cancelOperation,
  openOperations,
  type StateReader,
  updateBackupSource,
  updateOperation,
  volumeBlockerOf,
} from '#state';
import type { BackupContext } from '../backup/context.ts';
import { isLoadDue } from '../backup/deferred-dump.ts';
import { maxUnattendedMs, operationOn } from '../backup/operation.ts';
import { delayedMove } from '../backup/waiting-moves.ts';
import { writeIf } from '../backup/writes.ts';
import { mention, preemptOperation } from '../operations/start.ts';
import { missingDataChange } from '../volumes/missing-data.ts';
import { volumeSources } from '../volumes/sources.ts';
import { mayBypass } from './bypass.ts';
import { copyCleanup, dueCopy, isObsolete, startCopyCleanup } from './kept-copies.ts';
import { startDeferredLoad } from './relocate.ts';

/** Maximum number of replaced copies that are set aside or deleted at the same time. */
const maxCopyCleanups = 8;
const cleanupBackoff = { minMs: 5_000, maxMs: 3_600_000 };

/** Starts the work that follows moves and restores during one leadership term. */
export class MoveScheduler {
  readonly #context: BackupContext;
  /** The attempts at each volume's due copy. */
  readonly #cleanups = new Map<
    string,
    { readonly copyId: string; readonly count: number; readonly nextMs: number }
  >();
  #examinedIndex = -1;

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /** Starts the work that is due, and returns the milliseconds until more is. */
  async tick(): Promise<number> {
    await this.#recordMissingData();
    const retryMs = await this.#loadDeferredDumps();
    const waitMs = await this.#limitWaits();
    const cleanupMs = await this.#cleanUp();
    return Math.max(0, Math.min(retryMs, waitMs, cleanupMs) - this.#context.clock.nowMs());
  }

  async #recordMissingData(): Promise<void> {
    const { store, clock } = this.#context;
    const state = store.snapshot();
    if (state.index === this.#examinedIndex) return;

    const all = volumeSources(state);
    for (const source of all) {
      const change = missingDataChange(state, source, { all, nowMs: clock.nowMs() });
      const isCurrent = (now: StateReader): boolean =>
        (now.get('backupSources', source.row.ID)?.ModifyIndex ?? 0) === source.row.ModifyIndex;
      if (change) await writeIf(this.#context, isCurrent, (tx) => updateBackupSource(tx, source.row, change));
    }
    this.#examinedIndex = state.index;
  }

  /** Starts the loads of deferred dumps that are due. Returns the time of the next retry. */
  async #loadDeferredDumps(): Promise<number> {
    const { store, clock } = this.#context;
    const rows = [...store.snapshot().list('backupSources').filter(deferredDump)];
    const retries = rows
      .map((row) => volumeState(row).deferral?.Failure?.RetryMs ?? 0)
      .filter((ms) => ms > clock.nowMs());

    for (const { ID } of rows) {
      try {
        await writeIf(
          this.#context,
          (state, nowMs) => isLoadDue(state, ID, nowMs),
          (tx, stamp) => startDeferredLoad(tx, ID, stamp),
        );
      } catch (error) {
        // One namespace's full queue must not stop the backups of all. The end of a restore brings the next tick.
        if (AppError.from(error).code !== 'limit') throw error;
      }
    }
    return Math.min(...retries);
  }

  /**
   * Cancels moves and restores that are queued for too long, lets them bypass stuck operations, and preempts the
   * backups that delay a move. Returns when to check again.
   */
  async #limitWaits(): Promise<number> {
    const state = this.#context.store.snapshot();
    const waiting = openOperations(state).filter((row) => row.TakesVolumes && volumeBlockerOf(state, row));
    for (const row of waiting) {
      // Once it began, it would fail for lack of a recent heartbeat.
      await writeIf(
        this.#context,
        (_now, nowMs) => row.Cancelable && nowMs - Date.parse(row.Created) > maxUnattendedMs,
        (tx) => {
          const other = volumeBlockerOf(tx, row);
          if (!other) return;
          const reason = `it waited over an hour for ${mention(other, row.Namespace)}: start it again if it is still wanted`;
          cancelOperation(tx, row.ID, reason);
        },
      );
      await writeIf(
        this.#context,
        (now, nowMs) => mayBypass(now, row, nowMs),
        (tx) => updateOperation(tx, row.ID, { Overtakes: true }),
      );
    }

    for (const row of openOperations(state))
      await writeIf(
        this.#context,
        (now) => row.Cancelable && delayedMove(now, row) !== undefined,
        (tx) => preemptOperation(tx, row, must(delayedMove(tx, row), 'move')),
      );
    return waiting.length > 0 ? 0 : Infinity;
  }

  /** Deletes obsolete records and starts the cleanups of kept copies. Returns the time of the next retry. */
  async #cleanUp(): Promise<number> {
    const { store, clock } = this.#context;
    for (const row of [...store.snapshot().list('backupSources')]) {
      const isFree = (state: StateReader): boolean =>
        !operationOn(state, [row]) && state.get('backupSources', row.ID)?.ModifyIndex === row.ModifyIndex;
      await writeIf(
        this.#context,
        (state) => isObsolete(state, row) && isFree(state),
        (tx) => tx.delete('backupSources', row.ID),
      );

      const copy = dueCopy(store.snapshot(), row, clock.nowMs());
      if (this.#cleanups.get(row.ID)?.copyId !== copy?.ID) this.#cleanups.delete(row.ID);
      if (!copy) continue;
      const { count = 0, nextMs = 0 } = this.#cleanups.get(row.ID) ?? {};
      await writeIf(
        this.#context,
        (state, nowMs) =>
          nowMs >= nextMs &&
          isFree(state) &&
          openOperations(state).filter(({ Kind }) => Kind === copyCleanup.name).length < maxCopyCleanups,
        (tx, stamp) => {
          this.#cleanups.set(row.ID, {
            copyId: copy.ID,
            count: count + 1,
            nextMs: stamp.nowMs + backoffMs(cleanupBackoff, count),
          });
          startCopyCleanup(tx, row, stamp);
        },
      );
    }
    return Math.min(...this.#cleanups.values().map(({ nextMs }) => nextMs));
  }
}
