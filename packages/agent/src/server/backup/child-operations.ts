// SPDX-License-Identifier: MPL-2.0
// Lets an operation start child operations, a few at a time, and collects their outcomes.

import { formatDuration, isOperationOpen, type Operation, second } from '@serai/api';
import { AppError } from '#base';
import { cancelOperation, type OperationRow, type StateReader, type Tx } from '#state';
import type { Stamp } from '../core/stamp.ts';
import { asBackupOperation, type BackupRun, effectOnTasks, isListed, type Outcome } from './operation.ts';

/** Maximum number of errors of child operations that their parent records. */
const maxPartErrors = 20;
/** Interval in milliseconds at which a parent reports the progress of its child operations. */
const progressMs = 500;

/** An operation that another one starts. */
export interface ChildOperation {
  /** Identifies the child operation, also when a new leader lists them again. */
  readonly key: string;
  /** Precedes its errors, unless they name their object. */
  readonly label?: string;
  /** Returns what the child operation must wait for, if anything. `open` counts its unfinished siblings. */
  readonly obstacle: (
    state: StateReader,
    at: { readonly nowMs: number; readonly open: number },
  ) => string | undefined;
  /** Whether it is started again after another operation has preempted it. */
  readonly repeats?: true;
  /** Returns undefined to skip it. */
  readonly start: (tx: Tx, stamp: Stamp) => Operation | undefined;
}

/** The saved data of an operation that starts child operations. */
export interface ParentData extends Outcome {
  readonly ErrorCount: number;
  readonly Started: readonly string[];
  readonly Open: readonly { readonly ID: string; readonly Label: string; readonly RepeatKey?: string }[];
}

type Run = BackupRun<unknown, ParentData>;

function withChildErrors(
  { Errors = [], ErrorCount = 0 }: Partial<ParentData>,
  label: string,
  more: readonly string[],
): Partial<ParentData> {
  const count = ErrorCount + more.length;
  const labeled = more.map((error) => (label === '' ? error : `${label}: ${error}`));
  const listed = [...Errors, ...labeled].slice(0, maxPartErrors);
  return {
    ErrorCount: count,
    Errors: count > maxPartErrors ? [...listed, `and ${count - maxPartErrors} more`] : listed,
  };
}

/** Starts each child operation once, and resolves when all have ended. A failure does not stop the others. */
export async function runChildren(run: Run, children: readonly ChildOperation[]): Promise<void> {
  const { store, clock } = run.context;
  for (let shown: string[] = []; ; ) {
    run.signal.throwIfAborted();
    const state = store.snapshot();
    await collectEnded(run, state);

    const { Started, Open = [] } = run.stored().Data;
    const started = new Set(Started);
    const left = children.filter(({ key }) => !started.has(key));
    const at = { nowMs: clock.nowMs(), open: Open.length };
    shown = showProgress(run, shown);
    if (left.length + Open.length === 0) return;

    const next = left.find((child) => child.obstacle(state, at) === undefined);
    if (next) await startChild(run, next);
    else {
      const changed = store.blockingQuery({
        minIndex: state.tableIndex('operations'),
        maxWaitMs: progressMs,
        signal: run.signal,
        run: (now, watch) => {
          watch.table('operations');
          return { index: now.tableIndex('operations'), value: undefined };
        },
      });
      await run.waitFor((Open.length === 0 && left[0]?.obstacle(state, at)) || '', changed);
    }
  }
}

/** Reports the progress of unfinished child operations in place of the names in `shown`, and returns the new names. */
function showProgress({ context, stored, report }: Run, shown: readonly string[]): string[] {
  const all = (stored().Data.Open ?? []).flatMap(({ ID }) => context.operationActivity(ID)?.Progress ?? []);
  for (const name of shown) report(name, undefined);
  for (const each of all) report(each.Name, each);
  return all.map(({ Name }) => Name);
}

/** Starts a child operation and records it in the same commit. A rejection is recorded as the child's error. */
async function startChild(
  run: Run,
  { key, label = '', obstacle, start, repeats }: ChildOperation,
): Promise<void> {
  const { Data } = run.stored();
  const { Open = [] } = Data;
  const Started = [...(Data.Started ?? []), key];
  try {
    await run.save((tx, stamp) => {
      if (obstacle(tx, { nowMs: stamp.nowMs, open: Open.length }) !== undefined) return undefined;
      const ID = start(tx, stamp)?.ID;
      return {
        Started,
        Open: ID ? [...Open, { ID, Label: label, ...(repeats && { RepeatKey: key }) }] : Open,
      };
    });
  } catch (error) {
    const { code, message } = AppError.from(error);
    if (!['invalid', 'not-found', 'conflict', 'limit'].includes(code)) throw error;
    await run.save(() => ({ Started, ...withChildErrors(Data, label, [message]) }));
  }
}

/** Copies child operations' logs, and records the outcomes of those that have ended. A preempted one may start again. */
async function collectEnded(run: Run, state: StateReader): Promise<void> {
  for (const { ID, Label, RepeatKey } of run.stored().Data.Open ?? []) {
    const row = state.get('operations', ID);
    if (row && isListed(row)) await run.log(...startAndSuccessLines(row));
    for (const { Text, IsWarning } of row?.Log ?? [])
      if (IsWarning) await (row?.IsPartial ? run.warnIncomplete(Text) : run.warn(Text));
      else if (row && !isListed(row)) await run.log(Text);
    if (row && isOperationOpen(row)) continue;

    const { NotReady = [], UnreadyBefore = [] } = (row?.Data ?? {}) as Partial<Outcome>;
    const leftDown = NotReady.filter((label) => !UnreadyBefore.includes(label));
    if (leftDown.length > 0) await run.save(() => ({ NotReady: leftDown }));

    const Open = (run.stored().Data.Open ?? []).filter((each) => each.ID !== ID);
    if (row?.IsPreempted && RepeatKey !== undefined) {
      const Started = (run.stored().Data.Started ?? []).filter((key) => key !== RepeatKey);
      await run.save(() => ({ Open, Started }));
      continue;
    }

    const { Errors, Pause } = row
      ? asBackupOperation(row)
      : { Errors: ['the record of a part is gone'], Pause: 0 };
    await adoptCancellation(run, row);
    const { Data, IsCanceled } = run.stored();
    const label = Label || (row?.IsCanceled ? `the ${row.Description}` : '');
    const isCleanCancel = IsCanceled && row?.Status === 'canceled' && !row.UndoError;
    await run.save(() => ({
      Open,
      ...withChildErrors(Data, label, isCleanCancel ? [] : (Errors ?? [])),
      PauseMs: Math.max(Data.PauseMs ?? 0, Pause / 1e6),
    }));
  }
}

/** Cancels the parent of a canceled child operation with the same description, since users can't tell the two apart. */
async function adoptCancellation(run: Run, child: OperationRow | undefined): Promise<void> {
  const { ID, Description, Cancelable } = run.stored();
  if (Cancelable && child?.Status === 'canceled' && child.Description === Description)
    await run.save((tx) => void cancelOperation(tx, ID, child.Error));
}

function startAndSuccessLines(row: OperationRow): string[] {
  const { Description, Status, Created, Ended } = row;
  const started = `Started the ${Description}`;
  if (Status !== 'succeeded') return [started];
  const took = formatDuration(Math.round((Date.parse(Ended) - Date.parse(Created)) / 1000) * second);
  const effect = effectOnTasks(row.Data as Partial<Outcome>);
  return [started, `The ${Description} succeeded in ${took}${effect && `; tasks were ${effect}`}`];
}

/** Throws the errors that an operation has collected, if any. */
export function requireNoErrors({ stored }: BackupRun): void {
  const { Errors = [] } = stored().Data;
  if (Errors.length > 0) throw new AppError('unavailable', Errors.join('\n'));
}

/** Cancels the unfinished child operations, and waits until they have ended. Finished ones are not undone. */
export async function cancelChildren(run: Run): Promise<void> {
  const { Data, IsCanceled, Error: error } = run.stored();
  const { Open = [] } = Data;
  if (Open.length === 0) return;
  await run.save((tx) => {
    for (const { ID } of Open)
      cancelOperation(tx, ID, IsCanceled ? error : 'the operation that started it has failed');
    return undefined;
  });
  await runChildren(run, []);
}
