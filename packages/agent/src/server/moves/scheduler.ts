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
import { dueDumpAction } from '../backup/deferred-dump.ts';
import { maxUnattendedMs, operationOn } from '../backup/operation.ts';
import { delayedMove } from '../backup/waiting-moves.ts';
import { writeIf } from '../backup/writes.ts';
import { mention, preemptOperation } from '../operations/start.ts';
import { missingDataChange } from '../volumes/missing-data.ts';
import { volumeSources } from '../volumes/sources.ts';
import { copyCleanup, dueCopy, isObsolete, startCopyCleanup } from './kept-copies.ts';
import { resumeDeferredDump } from './relocate.ts';
import { mayOvertake } from './turns.ts';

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

  /** Returns the milliseconds until something is next due. */
  async tick(): Promise<number> {
    await this.#recordMissingData();
    const retryMs = await this.#resumeDumps();
    const turnMs = await this.#limitWaits();
    const cleanupMs = await this.#tidy();
    return Math.max(0, Math.min(retryMs, turnMs, cleanupMs) - this.#context.clock.nowMs());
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
      if (change)
        await writeIf(this.#context, isCurrent, (tx) => updateBackupSource(tx, source.row, () => change));
    }
    this.#examinedIndex = state.index;
  }

  async #resumeDumps(): Promise<number> {
    const { store, clock } = this.#context;
    const rows = [...store.snapshot().list('backupSources').filter(deferredDump)];
    const retries = rows
      .map((row) => volumeState(row).deferral?.Failure?.RetryMs ?? 0)
      .filter((ms) => ms > clock.nowMs());
    for (const { ID } of rows)
      await writeIf(
        this.#context,
        (state, nowMs) => dueDumpAction(state, ID, nowMs) !== undefined,
        (tx, stamp) => resumeDeferredDump(tx, ID, stamp),
      ).catch((error: unknown) => {
        // One namespace's full queue must not stop the backups of all. The end of a restore brings the next tick.
        if (AppError.from(error).code !== 'limit') throw error;
      });
    return Math.min(...retries);
  }

  async #limitWaits(): Promise<number> {
    const state = this.#context.store.snapshot();
    const waiting = openOperations(state).filter((row) => row.TakesVolumes && volumeBlockerOf(state, row));
    for (const row of waiting) {
      // It would fail at its turn.
      await writeIf(
        this.#context,
        (_now, nowMs) => row.Cancelable && nowMs - Date.parse(row.Created) > maxUnattendedMs,
        (tx) => {
          const other = volumeBlockerOf(tx, row);
          if (other)
            cancelOperation(
              tx,
              row.ID,
              `it waited over an hour for ${mention(other, row.Namespace)}: start it again if it is still wanted`,
            );
        },
      );
      await writeIf(
        this.#context,
        (now, nowMs) => mayOvertake(now, row, nowMs),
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

  async #tidy(): Promise<number> {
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
