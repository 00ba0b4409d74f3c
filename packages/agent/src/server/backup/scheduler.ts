// SPDX-License-Identifier: MPL-2.0
// The leader's duty that starts the backups and repository checks that are due. Each is an operation of its own.

import { isDeepStrictEqual } from 'node:util';
import {
  type BackupSettingsRow,
  type BackupSourceRow,
  backupSettings,
  isTrialCluster,
  openOperations,
  type StateReader,
  type Tx,
  updateBackupSettings,
  updateBackupSource,
} from '#state';
import type { Stamp } from '../core/stamp.ts';
import { backupSets, type Source, sourceOf, stateSourceRow, volumeSources } from '../volumes/sources.ts';
import { startBackup } from './back-up.ts';
import type { BackupContext } from './context.ts';
import { operationOn } from './operation.ts';
import { rehearsalBlocker, rehearsalDueMs, startRehearsal } from './rehearsal.ts';
import { isCleanupDue, startRepositoryCheck } from './repositories.ts';
import {
  attemptedMs,
  awaitsRestart,
  backupSlotMs,
  dueMs,
  hasBackupSlot,
  interimDueMs,
  skipReason,
} from './schedule.ts';
import { backupBlocker } from './waiting-moves.ts';
import { writeIf } from './writes.ts';

/** Starts what is due during one leadership term. */
export class BackupScheduler {
  readonly #context: BackupContext;
  /** No backup is due before `untilMs`, unless the tables change. */
  #idle = { index: -1, untilMs: 0 };

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /** Starts what is due, and returns the milliseconds until more is. */
  async tick(): Promise<number> {
    const { store, clock } = this.#context;
    const index = store
      .snapshot()
      .tableIndex('backupSettings', 'backupSources', 'hostVolumes', 'allocs', 'operations');
    if (index !== this.#idle.index || clock.nowMs() >= this.#idle.untilMs)
      this.#idle = { index, untilMs: await this.#schedule() };
    return Math.max(0, this.#idle.untilMs - clock.nowMs());
  }

  /** Starts the checks, backups and rehearsals that are due. Returns when more is due, in Unix milliseconds. */
  async #schedule(): Promise<number> {
    await writeIf(this.#context, (state, nowMs) => nextRoundMs(state) <= nowMs, beginRound);
    const state = this.#context.store.snapshot();
    const settings = backupSettings(state);
    if (!settings || isTrialCluster(state)) return Infinity;
    const { QuietUntilMs = 0 } = settings;
    if (this.#context.clock.nowMs() < QuietUntilMs) return QuietUntilMs;

    const volumes = volumeSources(state);
    // Any other volume without a row is forgotten with its allocations.
    for (const { row, policy, users } of volumes.filter((each) => each.volume || each.row.ModifyIndex > 0))
      await writeIf(
        this.#context,
        () => users.length > 0 && !isDeepStrictEqual(row.Policy, policy),
        (tx) => updateBackupSource(tx, row, { Policy: policy }),
      );

    // First, or backups that outlast their interval would starve the checks.
    await this.#scheduleChecks([...state.list('backupSources')]);

    // Those that have waited longest go first, in case a round takes longer than its interval.
    const sets = backupSets(volumes.filter((each) => !skipReason(state, each))).sort(
      (a, b) => Math.min(...a.map(attemptedMs)) - Math.min(...b.map(attemptedMs)),
    );
    for (const sources of sets) {
      const rows = sources.map(({ row }) => row);
      const mayStart = (now: StateReader, nowMs: number): boolean =>
        dueMs(sources, settings) <= nowMs &&
        !backupBlocker(now, rows) &&
        !awaitsRestart(now, sources, nowMs) &&
        hasBackupSlot(now, sources[0]?.nodeId ?? '', nowMs);
      await writeIf(this.#context, mayStart, (tx, stamp) =>
        startBackup(tx, { sources, cause: 'schedule' }, stamp),
      );
    }

    const rehearsalMs = await this.#scheduleRehearsals(settings, volumes);
    const stateMs = await this.#scheduleState(settings, volumes);
    return Math.min(nextRoundMs(state), stateMs, rehearsalMs, ...sets.map((set) => dueMs(set, settings)));
  }

  async #scheduleRehearsals(settings: BackupSettingsRow, volumes: readonly Source[]): Promise<number> {
    const due = volumes
      .map((source) => ({ source, atMs: rehearsalDueMs(source, settings) }))
      .filter(({ atMs }) => atMs < Infinity)
      .sort((a, b) => a.atMs - b.atMs);
    for (const { source, atMs } of due)
      await writeIf(
        this.#context,
        (state, nowMs) =>
          atMs <= nowMs && !rehearsalBlocker(state, source) && !awaitsRestart(state, [source], nowMs),
        (tx, stamp) => startRehearsal(tx, source, stamp),
      );
    return due[0]?.atMs ?? Infinity;
  }

  /** Starts the state's backup if due, and returns its due time. It waits briefly for the volumes', to record them. */
  async #scheduleState(settings: BackupSettingsRow, volumes: readonly Source[]): Promise<number> {
    const state = this.#context.store.snapshot();
    const source = sourceOf(state, stateSourceRow(state));
    const regularMs = dueMs([source], settings);
    const atMs = Math.min(regularMs, interimDueMs(source, volumes));

    // A long round must not back up the state after every few volumes.
    const waitMs = backupSlotMs * (regularMs === Infinity ? Math.min(10, Math.ceil(volumes.length / 10)) : 1);
    const isBusy = openOperations(state).some(({ Kind }) => Kind === 'backup' || Kind === 'backup-run');
    await writeIf(
      this.#context,
      (now, nowMs) => atMs + (isBusy ? waitMs : 0) <= nowMs && !operationOn(now, [source.row]),
      (tx, stamp) => {
        const cause = regularMs <= stamp.nowMs ? 'schedule' : 'interim';
        startBackup(tx, { sources: [source], cause }, stamp);
      },
    );
    return atMs;
  }

  async #scheduleChecks(rows: readonly BackupSourceRow[]): Promise<void> {
    for (const row of rows)
      await writeIf(
        this.#context,
        (state, nowMs) =>
          isCleanupDue(state, row) && !operationOn(state, [row]) && hasBackupSlot(state, '', nowMs),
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

/** Makes the backups on the cluster's interval due, and schedules their next round. */
function beginRound(tx: Tx, { nowMs }: Stamp): void {
  const intervalMs = (backupSettings(tx)?.Interval ?? 0) / 1e6;
  updateBackupSettings(tx, { RoundMs: nowMs, NextRun: new Date(nowMs + intervalMs).toISOString() });
}
