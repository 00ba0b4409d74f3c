// SPDX-License-Identifier: MPL-2.0
// The leader's duty that starts the backups, repository checks and cleanups that are due. Each is an operation of its own.

import { isDeepStrictEqual } from 'node:util';
import { AppError, backoffMs, must } from '#base';
import {
  type BackupSettingsRow,
  type BackupSourceRow,
  backupSettings,
  cancelOperation,
  isTrialCluster,
  openOperations,
  type StateReader,
  type Tx,
  updateBackupSettings,
  updateBackupSource,
  updateOperation,
  volumeBlockerOf,
} from '#state';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { mention, preemptOperation } from '../operations/start.ts';
import { startBackup } from './back-up.ts';
import type { BackupContext } from './context.ts';
import { deferredDump, dueDumpAction } from './deferred-dump.ts';
import { copyCleanup, dueCopy, isObsolete, startCopyCleanup } from './kept-copies.ts';
import { maxUnattendedMs, operationOn } from './operation.ts';
import { resumeDeferredDump } from './relocate.ts';
import { isCleanupDue, startRepositoryCheck } from './repositories.ts';
import {
  attemptedMs,
  awaitsRestart,
  backupTurnMs,
  dueMs,
  hasRoom,
  interimDueMs,
  skipReason,
} from './schedule.ts';
import { backupSets, type Source, sourceOf, stateSourceRow, volumeSources } from './sources.ts';
import { mayOvertake } from './turns.ts';
import { backupBlocker, delayedMove } from './waiting-moves.ts';

/** Maximum number of replaced copies that are set aside or deleted at the same time. */
const maxCopyCleanups = 8;
const cleanupBackoff = { minMs: 5_000, maxMs: 3_600_000 };

/** Starts what is due during one leadership term. */
export class BackupScheduler {
  readonly #context: BackupContext;
  /** The attempts at each volume's due copy. */
  readonly #cleanups = new Map<
    string,
    { readonly copyId: string; readonly count: number; readonly nextMs: number }
  >();
  /** No backup is due before `untilMs`, unless the tables change. */
  #rest = { index: -1, untilMs: 0 };

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /** Returns the milliseconds until something is next due. */
  async tick(): Promise<number> {
    const { store, clock } = this.#context;
    const retryMs = await this.#resumeDumps();
    const turnMs = await this.#limitWaits();
    const cleanupMs = await this.#tidy();
    const index = store
      .snapshot()
      .tableIndex('backupSettings', 'backupSources', 'hostVolumes', 'allocs', 'operations');
    if (index !== this.#rest.index || clock.nowMs() >= this.#rest.untilMs)
      this.#rest = { index, untilMs: await this.#schedule() };
    return Math.max(0, Math.min(retryMs, turnMs, cleanupMs, this.#rest.untilMs) - clock.nowMs());
  }

  /** Writes only if a condition holds, both before and in the transaction. */
  async #writeIf(
    holds: (state: StateReader, nowMs: number) => boolean,
    write: (tx: Tx, stamp: Stamp) => unknown,
  ): Promise<void> {
    const { store, clock, writes } = this.#context;
    const nowMs = clock.nowMs();
    if (!holds(store.snapshot(), nowMs)) return;
    const stamp = stampFor(this.#context);
    await writes.write('schedule backup', (tx) => {
      if (holds(tx, nowMs)) write(tx, stamp());
    });
  }

  async #resumeDumps(): Promise<number> {
    const { store, clock } = this.#context;
    const rows = [...store.snapshot().list('backupSources').filter(deferredDump)];
    const retries = rows
      .map(({ DeferredDump }) => DeferredDump?.Failure?.RetryMs ?? 0)
      .filter((ms) => ms > clock.nowMs());
    for (const { ID } of rows)
      await this.#writeIf(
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
      await this.#writeIf(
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
      await this.#writeIf(
        (now, nowMs) => mayOvertake(now, row, nowMs),
        (tx) => updateOperation(tx, row.ID, { Overtakes: true }),
      );
    }
    for (const row of openOperations(state))
      await this.#writeIf(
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
      await this.#writeIf(
        (state) => isObsolete(state, row) && isFree(state),
        (tx) => tx.delete('backupSources', row.ID),
      );
      const copy = dueCopy(store.snapshot(), row, clock.nowMs());
      if (this.#cleanups.get(row.ID)?.copyId !== copy?.ID) this.#cleanups.delete(row.ID);
      if (!copy) continue;
      const { count = 0, nextMs = 0 } = this.#cleanups.get(row.ID) ?? {};
      await this.#writeIf(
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

  /** Returns when to look again, in Unix milliseconds. */
  async #schedule(): Promise<number> {
    await this.#writeIf((state, nowMs) => nextRoundMs(state) <= nowMs, beginRound);
    const state = this.#context.store.snapshot();
    const settings = backupSettings(state);
    if (!settings || isTrialCluster(state)) return Infinity;
    const { QuietUntilMs = 0 } = settings;
    if (this.#context.clock.nowMs() < QuietUntilMs) return QuietUntilMs;
    const volumes = volumeSources(state);
    // Any other volume without a row is forgotten with its allocations.
    for (const { row, policy, users } of volumes.filter((each) => each.volume || each.row.ModifyIndex > 0))
      await this.#writeIf(
        () => users.length > 0 && !isDeepStrictEqual(row.Policy, policy),
        (tx) => updateBackupSource(tx, row, () => ({ Policy: policy })),
      );
    // First, or backups that outlast their interval would never leave a turn.
    await this.#scheduleChecks([...state.list('backupSources')]);
    // Those that have waited longest go first, in case a round takes longer than its interval.
    const sets = backupSets(volumes.filter((each) => !skipReason(state, each))).sort(
      (a, b) => Math.min(...a.map(attemptedMs)) - Math.min(...b.map(attemptedMs)),
    );
    for (const sources of sets)
      await this.#writeIf(
        (now, nowMs) =>
          dueMs(sources, settings) <= nowMs &&
          !backupBlocker(
            now,
            sources.map(({ row }) => row),
          ) &&
          !awaitsRestart(now, sources, nowMs) &&
          hasRoom(now, sources[0]?.nodeId ?? '', nowMs),
        (tx, stamp) => startBackup(tx, { sources, cause: 'schedule' }, stamp),
      );
    const stateMs = await this.#scheduleState(settings, volumes);
    return Math.min(nextRoundMs(state), stateMs, ...sets.map((set) => dueMs(set, settings)));
  }

  /** The state waits for the volumes for a short time, so that one backup usually records them all. */
  async #scheduleState(settings: BackupSettingsRow, volumes: readonly Source[]): Promise<number> {
    const state = this.#context.store.snapshot();
    const source = sourceOf(state, stateSourceRow(state));
    const regularMs = dueMs([source], settings);
    const atMs = Math.min(regularMs, interimDueMs(source, volumes));
    // A long round must not back up the state after every few volumes.
    const waitMs = backupTurnMs * (regularMs === Infinity ? Math.min(10, Math.ceil(volumes.length / 10)) : 1);
    const isBusy = openOperations(state).some(({ Kind }) => Kind === 'backup' || Kind === 'backup-run');
    await this.#writeIf(
      (now, nowMs) => atMs + (isBusy ? waitMs : 0) <= nowMs && !operationOn(now, [source.row]),
      (tx, stamp) =>
        startBackup(
          tx,
          { sources: [source], cause: regularMs <= stamp.nowMs ? 'schedule' : 'interim' },
          stamp,
        ),
    );
    return atMs;
  }

  async #scheduleChecks(rows: readonly BackupSourceRow[]): Promise<void> {
    for (const row of rows)
      await this.#writeIf(
        (state, nowMs) => isCleanupDue(state, row) && !operationOn(state, [row]) && hasRoom(state, '', nowMs),
        (tx, stamp) => startRepositoryCheck(tx, { row, steps: ['connect', 'prune', 'sample'] }, stamp),
      );
  }
}

function nextRoundMs(state: StateReader): number {
  const settings = backupSettings(state);
  return (
    (settings && settings.Interval > 0 && !isTrialCluster(state) && Date.parse(settings.NextRun)) || Infinity
  );
}

function beginRound(tx: Tx, { nowMs }: Stamp): void {
  const intervalMs = (backupSettings(tx)?.Interval ?? 0) / 1e6;
  updateBackupSettings(tx, { RoundMs: nowMs, NextRun: new Date(nowMs + intervalMs).toISOString() });
}
