// SPDX-License-Identifier: MPL-2.0
// The leader's backup service: starts scheduled backups, carries out queued operations, and repeats or ends those that a
// former leader left unfinished.

import { BackupOperation, type BackupProgress, make } from '@serai/api';
import { AppError, KeyedSemaphore, Notifier, type TaskSet } from '#base';
import {
  backupSettings,
  openBackupOperations,
  queueBackupOperation,
  type RowChange,
  type StateReader,
  type Tx,
  updateBackupSettings,
  updateBackupSource,
} from '#state';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { backUp } from './back-up.ts';
import type { BackupContext, OperationRun } from './context.ts';
import { releaseVolumes } from './holds.ts';
import { dueCopy, isObsolete, settleCopy } from './kept-copies.ts';
import { relocate } from './relocate.ts';
import { verifyBackups } from './repositories.ts';
import { stateSourceRow } from './sources.ts';

/** Maximum number of volumes that are backed up or verified at the same time. The others wait. */
const maxBackupsAtOnce = 4;
/** Timeout in milliseconds for one backup, verification, restore or move. After it, the operation fails. */
const backupOperationTimeoutMs = 86_400_000;
/** Maximum number of errors that a backup operation records. The others are only counted. */
const maxOperationErrors = 20;

/** Maximum number of times that a backup or verification is repeated after a leader change. Then it fails. */
const maxOperationRepeats = 5;
/** Milliseconds before the first repetition, in which the nodes find the new leader. Each further one waits twice as long. */
const firstRepeatDelayMs = 5_000;

const interruption = 'it was interrupted, because the leader stopped or changed';
const interrupted = `${interruption}. The data and earlier backups are intact: start it again`;

/** Runs the cluster's backups, restores and moves during one leadership term. */
export class BackupService {
  readonly #context: BackupContext;
  readonly #tasks: TaskSet;
  /** The progress of the operations that run here, by their ID. */
  readonly #active = new Map<string, Map<string, BackupProgress>>();
  /** The IDs of the volumes that something is working on. */
  readonly #busy = new Set<string>();
  readonly #freed = new Notifier();
  readonly #slots = new KeyedSemaphore({ total: maxBackupsAtOnce, perKey: maxBackupsAtOnce / 2 });
  #isScheduling = false;

  constructor(context: BackupContext, tasks: TaskSet) {
    this.#context = context;
    this.#tasks = tasks;
  }

  progressOf(operationId: string): readonly BackupProgress[] {
    return [...(this.#active.get(operationId)?.values() ?? [])];
  }

  onCommit(changes: readonly RowChange[]): void {
    if (changes.some(({ table }) => table === 'backupOperations')) this.tick();
  }

  /** Starts whatever is due. Returns the milliseconds until the next scheduled backup, or 0 while there is work. */
  tick(): number {
    const state = this.#context.store.snapshot();
    const nowMs = this.#context.clock.nowMs();
    for (const operation of openBackupOperations(state)) {
      if (this.#active.has(operation.ID)) continue;
      this.#active.set(operation.ID, new Map());
      this.#tasks.run('backup operation', (signal) =>
        this.#carryOut(operation, signal).finally(() => this.#active.delete(operation.ID)),
      );
    }
    for (const row of state.list('backupSources'))
      if (!this.#busy.has(row.ID) && (dueCopy(state, row, nowMs) || isObsolete(state, row)))
        this.#tasks.run('kept copies', (signal) => this.#tidy(row.ID, signal));
    if (!this.#isScheduling && isBackupDue(state, nowMs))
      this.#tasks.run('scheduled backup', () => this.#schedule());
    return this.#active.size + this.#busy.size > 0 ? 0 : nextBackupMs(state) - nowMs;
  }

  async #schedule(): Promise<void> {
    this.#isScheduling = true;
    const stamp = stampFor(this.#context);
    try {
      await this.#context.writes.write('schedule backup', (tx) => scheduleBackup(tx, stamp()));
    } finally {
      this.#isScheduling = false;
    }
  }

  async #tidy(id: string, signal: AbortSignal): Promise<void> {
    const { store, writes, log } = this.#context;
    await this.#exclusively([id], signal, async () => {
      // Usually the old allocation is still stopping. The next tick tries again.
      await settleCopy(this.#context, id, signal).catch((error: unknown) =>
        log.debug('a replaced copy of a volume was not set aside or deleted', { volume_id: id, error }),
      );
      const row = store.snapshot().get('backupSources', id);
      if (row && isObsolete(store.snapshot(), row))
        await writes.write('forget backup source', (tx) => tx.delete('backupSources', id));
    });
  }

  async #carryOut(found: BackupOperation, term: AbortSignal): Promise<void> {
    const { writes, clock, log } = this.#context;
    const late = new AbortController();
    const timer = clock.after(backupOperationTimeoutMs, () =>
      late.abort(new AppError('timeout', 'it did not finish within a day')),
    );
    const operation = mayRepeat(found) ? repetitionOf(found, clock.nowIso()) : found;
    const errors: string[] = [];
    let pauseMs = 0;
    const signal = AbortSignal.any([term, late.signal]);
    const run: OperationRun = {
      context: this.#context,
      operation,
      signal,
      slots: this.#slots,
      exclusively: (ids, work) => this.#exclusively(ids, signal, work),
      report: (Name, progress) => {
        const shown = this.#active.get(operation.ID);
        if (progress) shown?.set(Name, { ...progress, Name });
        else shown?.delete(Name);
      },
      fail: (message) => void errors.push(message),
      notePause: (ms) => {
        pauseMs = Math.max(pauseMs, ms);
      },
    };
    try {
      await begin(run);
      await (operation.Kind === 'backup' ? backUp : operation.Kind === 'verify' ? verifyBackups : relocate)(
        run,
      );
    } catch (error) {
      errors.push(AppError.from(error).message);
    } finally {
      timer.cancel();
    }
    // The next leader ends it.
    if (term.aborted) return;
    const stamp = stampFor(this.#context);
    await writes.write('end backup operation', (tx) =>
      endOperation(tx, operation, { errors, pauseMs }, stamp()),
    );
    const fields = { kind: operation.Kind, subject: operation.Subject, operation_id: operation.ID };
    if (errors.length === 0) log.info('backup operation succeeded', fields);
    else log.error('backup operation failed', { ...fields, error: errors[0] });
  }

  async #exclusively<T>(ids: readonly string[], signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    while (ids.some((id) => this.#busy.has(id))) await this.#freed.next(signal);
    for (const id of ids) this.#busy.add(id);
    try {
      return await work();
    } finally {
      for (const id of ids) this.#busy.delete(id);
      this.#freed.notify();
    }
  }
}

/** A restore or move is not repeated, since it would stop tasks and replace data at a time that nobody chose. */
const mayRepeat = ({ Kind, Status, Errors }: BackupOperation): boolean =>
  Status === 'running' &&
  (Kind === 'backup' || Kind === 'verify') &&
  (Errors?.length ?? 0) < maxOperationRepeats;

/** It keeps its ID, so that callers can follow it. Until it ends, its errors are its interruptions. */
const repetitionOf = (operation: BackupOperation, nowIso: string): BackupOperation => ({
  ...operation,
  Status: 'queued',
  Errors: [...(operation.Errors ?? []), interruption],
  // Its backups get this time.
  Created: nowIso,
});

/** Marks an operation as running, and delays a repetition. @throws AppError if a former leader has begun it */
async function begin({ context, operation, signal, report }: OperationRun): Promise<void> {
  const { writes, clock } = context;
  if (operation.Status !== 'queued') throw new AppError('canceled', interrupted);
  const [repeats, nowMs] = [operation.Errors?.length ?? 0, clock.nowMs()];
  await writes.write('start backup operation', (tx) => {
    tx.put('backupOperations', { ...operation, Status: 'running' });
    if (repeats > 0) noteMissingBackup(tx, operation, interruption, nowMs);
  });
  if (repeats === 0) return;
  report(operation.Subject, { Step: 'starting again after a leader change', DoneBytes: 0, TotalBytes: 0 });
  await clock.sleep(firstRepeatDelayMs * 2 ** (repeats - 1), signal);
  report(operation.Subject, undefined);
}

/** Records why the state still has no backup if the attempt could not, so that this gets attention. */
function noteMissingBackup(tx: Tx, { Kind }: BackupOperation, reason: string, nowMs: number): void {
  const row = stateSourceRow(tx);
  if (Kind === 'backup' && row.Backups.length === 0 && row.Error === '')
    updateBackupSource(tx, row, () => ({ Error: reason, FailingSinceMs: nowMs }));
}

/** Returns when the next scheduled backup is due, in Unix milliseconds. Infinity if there is no schedule. */
function nextBackupMs(state: StateReader): number {
  const settings = backupSettings(state);
  if (!settings || settings.Interval === 0 || settings.Epoch === 0) return Number.POSITIVE_INFINITY;
  const atMs = Date.parse(settings.NextRun);
  return Number.isNaN(atMs) ? Number.POSITIVE_INFINITY : atMs;
}

function isBackupDue(state: StateReader, nowMs: number): boolean {
  return nextBackupMs(state) <= nowMs && !openBackupOperations(state).some(({ Scheduled }) => Scheduled);
}

function scheduleBackup(tx: Tx, { nowMs, nowIso, uuid }: Stamp): void {
  if (!isBackupDue(tx, nowMs)) return;
  const intervalMs = (backupSettings(tx)?.Interval ?? 0) / 1e6;
  updateBackupSettings(tx, { NextRun: new Date(nowMs + intervalMs).toISOString() });
  const fields = { Kind: 'backup', Subject: 'the cluster', Scheduled: true, Status: 'queued' };
  queueBackupOperation(tx, make(BackupOperation, { ...fields, ID: uuid(), Created: nowIso }));
}

function endOperation(
  tx: Tx,
  operation: BackupOperation,
  { errors, pauseMs }: { readonly errors: readonly string[]; readonly pauseMs: number },
  stamp: Stamp,
): void {
  releaseVolumes(tx, operation.ID, stamp);
  if (errors[0] !== undefined) noteMissingBackup(tx, operation, errors[0], stamp.nowMs);
  // A scheduled backup that has used up its repetitions is made up for, not skipped.
  if (operation.Scheduled && operation.Status === 'running')
    updateBackupSettings(tx, { NextRun: new Date(stamp.nowMs + 60_000).toISOString() });
  // Its namespace may have been deleted.
  if (!tx.get('backupOperations', operation.ID)) return;
  const more = errors.length - maxOperationErrors;
  tx.put('backupOperations', {
    ...operation,
    Status: errors.length === 0 ? 'succeeded' : 'failed',
    Errors: [...errors.slice(0, maxOperationErrors), ...(more > 0 ? [`and ${more} more`] : [])],
    Pause: Math.round(pauseMs) * 1e6,
    Ended: stamp.nowIso,
  });
}
