// SPDX-License-Identifier: MPL-2.0
// Carries out the stored operations during one leadership term. The stored status and position decide each next action,
// so a new leader continues in the same way.

import { isOperationOpen, requirementText } from '@serai/api';
import { AppError, type TaskSet } from '#base';
import {
  blockerOf,
  type OperationRow,
  openOperations,
  type RowChange,
  type Tx,
  updateOperation,
} from '#state';
import { missingPermission } from '../authz/requirement.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { Attempt } from './attempt.ts';
import { auditRefusal, auditResult } from './audit-result.ts';
import { type Activity, kindOf, type OperationContext } from './context.ts';
import type { OperationStep } from './kind.ts';

/** Maximum number of times that one step is begun again. Then the operation fails, in case it is what ends the leaders. */
const maxStepResumptions = 20;
/** Maximum number of times that a failed undo is tried again. */
const maxUndoRetries = 5;
/** Maximum number of times that a step of a lockout is tried again. A CA rotation restarts the etcd members. */
const maxLockoutRetries = 5;
/** Maximum number of characters in an operation's error. The rest is cut off. */
const maxOperationErrorLength = 8_192;
/** Milliseconds before a failed write or undo is tried again. */
const retryMs = 5_000;

type Step = OperationStep<OperationContext, unknown, unknown>;
type Change = Partial<OperationRow>;

const isTemporary = ({ code }: AppError): boolean => code === 'unavailable' || code === 'internal';

const failure = (message: string): Change => ({
  Cancelable: false,
  Error: message.slice(0, maxOperationErrorLength),
});

/** The leader's service that runs operations. */
export class OperationDriver {
  readonly #context: OperationContext;
  readonly #tasks: TaskSet;
  /** The operations that are driven here, by ID, with their current attempt. */
  readonly #driven = new Map<string, Attempt | undefined>();

  constructor(context: OperationContext, tasks: TaskSet) {
    this.#context = context;
    this.#tasks = tasks;
  }

  activityOf(id: string): Activity | undefined {
    return this.#driven.get(id)?.activity;
  }

  onCommit(changes: readonly RowChange[]): void {
    if (changes.some(({ table }) => table === 'operations')) this.reconcile();
  }

  /** Stops the steps of operations that are canceled or gone, and starts driving those that nothing blocks. */
  reconcile(): void {
    const state = this.#context.store.snapshot();
    for (const [id, attempt] of this.#driven) {
      const row = state.get('operations', id);
      if (!row || this.#isEndedBySnapshotRestore(row) || (row.IsCanceled && row.Status === 'running'))
        attempt?.stop();
    }

    for (const row of openOperations(state)) {
      if (this.#driven.has(row.ID) || (!row.IsCanceled && blockerOf(state, row))) continue;
      // A newer release has started it, and will continue it.
      if (!row.IsCanceled && row.Steps?.some((_, at) => !this.#stepAt(row, at))) continue;
      this.#driven.set(row.ID, undefined);
      this.#tasks.run('operation', (term) =>
        this.#drive(row, term).finally(() => this.#driven.delete(row.ID)),
      );
    }
  }

  /** Advances an operation until it has ended, or this leadership term has. */
  async #drive({ ID, Kind, Status }: OperationRow, term: AbortSignal): Promise<void> {
    const { store, clock, log } = this.#context;
    const fields = { kind: Kind, operation_id: ID };
    for (let isResumed = Status !== 'queued'; !term.aborted; ) {
      try {
        if (isResumed)
          await this.#updateIfOpen(ID, ({ Resumptions, Needs }) =>
            Needs ? {} : { Resumptions: Resumptions + 1 },
          );
        isResumed = false;

        const row = store.snapshot().get('operations', ID);
        if (!row) return;
        if (!isOperationOpen(row)) auditResult(this.#context, row);
        if (row.Status === 'failed') return log.error('operation failed', { ...fields, error: row.Error });
        if (!isOperationOpen(row)) return log.info('operation ended', { ...fields, status: row.Status });
        await this.#advance(row, term);
      } catch (error) {
        term.throwIfAborted();
        log.warn('an operation could not store its progress', { ...fields, error });
        isResumed = true;
        await clock.sleep(retryMs, term);
      }
    }
  }

  #isEndedBySnapshotRestore(row: OperationRow): boolean {
    return row.IsRewound === true && !kindOf(this.#context, row)?.outlivesSnapshotRestore;
  }

  /** Takes the next action for an operation's status: begins it, runs its current step, or undoes it. */
  async #advance(row: OperationRow, term: AbortSignal): Promise<void> {
    if (this.#isEndedBySnapshotRestore(row))
      return await this.#updateIfOpen(row.ID, () => ({
        ...failure('a snapshot of the state was restored meanwhile'),
        Status: 'failed',
      }));
    if (row.Status === 'queued') return await this.#updateIfOpen(row.ID, (now) => this.#begin(now));
    if (row.Status === 'undoing') return await this.#undo(row, term);

    const error = row.IsCanceled
      ? undefined
      : await this.#attempt(row, this.#stepAt(row, row.Position), term);
    if (error) auditRefusal(this.#context, row, error);
    const isLockout = Boolean(row.FinishWith);
    if (error && isLockout && isTemporary(error) && row.Resumptions < maxLockoutRetries) {
      await this.#context.clock.sleep(retryMs, term);
      return await this.#updateIfOpen(row.ID, ({ Resumptions }) => ({ Resumptions: Resumptions + 1 }));
    }

    await this.#updateIfOpen(row.ID, (now) => {
      if (this.#isEndedBySnapshotRestore(now)) return {};
      if (now.IsCanceled) return { Status: 'undoing', Resumptions: 0 };
      if (error) return { ...failure(error.message), Status: 'undoing', Resumptions: 0 };
      return this.#enterStep(now, row.Position + 1);
    });
  }

  /** Returns the change that begins a queued operation, or ends it if it is canceled or its starter lost permission. */
  #begin(row: OperationRow): Change {
    if (row.IsCanceled) return { Status: 'canceled' };
    if (row.FinishWith) return this.#enterStep(row, 0);

    const needed = kindOf(this.#context, row)?.permissions(row.Namespace, row.Args).write ?? 'management';
    try {
      const acl = row.Starter && this.#context.authorizer.byReference(row.Starter).acl;
      if (acl && missingPermission(acl, needed, row.Namespace))
        throw new AppError('denied', `it needs ${requirementText(needed)}`);
    } catch (error) {
      return {
        ...failure(`${row.StartedBy} may no longer do this: ${AppError.from(error).message}`),
        Status: 'failed',
      };
    }
    return this.#enterStep(row, 0);
  }

  #enterStep(row: OperationRow, Position: number): Change {
    return {
      Position,
      Status: Position < (row.Steps?.length ?? 0) ? 'running' : 'succeeded',
      Cancelable: row.Cancelable && !this.#stepAt(row, Position)?.isIrreversible,
      Resumptions: 0,
    };
  }

  #stepAt(row: OperationRow, position: number): Step | undefined {
    return kindOf(this.#context, row)?.steps[row.Steps?.[position]?.Name ?? ''];
  }

  async #undo(row: OperationRow, term: AbortSignal): Promise<void> {
    const kind = kindOf(this.#context, row);
    const step: Step | undefined = kind && {
      description: 'Undo',
      run: async (run) => await kind.undo?.(run),
    };

    let error = await this.#attempt(row, step, term);
    for (let retries = 0; error && retries < maxUndoRetries; retries++) {
      await this.#context.clock.sleep(retryMs, term);
      const now = this.#context.store.snapshot().get('operations', row.ID);
      if (!now || this.#isEndedBySnapshotRestore(now)) return;
      error = await this.#attempt(row, step, term);
    }

    await this.#updateIfOpen(row.ID, () => ({
      Status: row.IsCanceled && !error ? 'canceled' : 'failed',
      UndoError: error?.message.slice(0, maxOperationErrorLength) ?? '',
    }));
  }

  /** Runs a step once and returns its error. @throws if the term has ended, which is no failure of the step */
  async #attempt(
    row: OperationRow,
    step: Step | undefined,
    term: AbortSignal,
  ): Promise<AppError | undefined> {
    if (!step) return new AppError('unsupported', 'a newer release of Serai started it');
    if (row.Resumptions > maxStepResumptions)
      return new AppError(
        'unavailable',
        `the step "${step.description}" was interrupted ${row.Resumptions} times`,
      );

    const attempt = new Attempt(this.#context, { row, step, term });
    this.#driven.set(row.ID, attempt);
    const error = await attempt.finish();
    this.#driven.set(row.ID, undefined);
    term.throwIfAborted();
    this.#context.stopping.throwIfAborted();
    return error;
  }

  async #updateIfOpen(id: string, change: (row: OperationRow) => Change): Promise<void> {
    const stamp = stampFor(this.#context);
    await this.#context.writes.write('advance operation', (tx) => {
      const row = tx.get('operations', id);
      if (!row || !isOperationOpen(row)) return;
      const next = { ...row, ...change(row) };
      if (isOperationOpen(next)) updateOperation(tx, id, next);
      else this.#end(tx, next, stamp());
    });
  }

  #end(tx: Tx, row: OperationRow, stamp: Stamp): void {
    const ended = { ...row, ...(row.Needs && { Needs: '' }), Cancelable: false, Ended: stamp.nowIso };
    updateOperation(tx, row.ID, ended);
    kindOf(this.#context, row)?.onEnd?.(tx, ended, stamp);
  }
}
