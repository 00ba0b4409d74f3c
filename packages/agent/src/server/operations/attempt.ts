// SPDX-License-Identifier: MPL-2.0
// One attempt at a step: gives it its `OperationRun`, and ends it if it makes no progress.

import { isDeepStrictEqual } from 'node:util';
import { formatDuration, make, millisecond, type OperationProgress } from '@serai/api';
import { AppError, must, type Timer, unlessAborted } from '#base';
import { hasReason } from '#rpc';
import { type OperationRow, type StateReader, type Tx, updateOperation } from '#state';
import { type Stamp, stampFor } from '../core/stamp.ts';
import type { Activity, OperationContext } from './context.ts';
import type { OperationRun, OperationStep } from './kind.ts';

/** Milliseconds without progress after which a step of an operation fails, unless the step sets its own limit. */
const operationStallTimeoutMs = 300_000;
/** Milliseconds for which a step that was told to stop is awaited. */
const stepStopTimeoutMs = 30_000;
/** Maximum number of lines in an operation's log. The oldest are dropped. */
const maxOperationLines = 500;
/** Maximum number of characters in a line of an operation's log. The rest is cut off. */
const maxOperationLineLength = 500;

type Run = OperationRun<OperationContext, unknown, unknown>;
type Step = OperationStep<OperationContext, unknown, unknown>;

/** Runs a step once. */
export class Attempt implements Run {
  readonly context: OperationContext;
  readonly id: string;
  readonly args: unknown;
  readonly signal: AbortSignal;
  readonly #step: Step;
  readonly #end = new AbortController();
  readonly #progress = new Map<string, OperationProgress>();
  readonly #waits = new Set<{ readonly what: string }>();
  readonly #term: AbortSignal;
  /** Aborted when the step and its calls are no longer awaited. */
  readonly #abandon = new AbortController();
  readonly #calls = new Set<Promise<unknown>>();
  #stall: Timer | undefined;
  #storageError: unknown;

  constructor(
    context: OperationContext,
    of: { readonly row: OperationRow; readonly step: Step; readonly term: AbortSignal },
  ) {
    this.context = context;
    this.id = of.row.ID;
    this.args = of.row.Args;
    this.signal = AbortSignal.any([of.term, this.#end.signal]);
    this.#step = of.step;
    this.#term = of.term;
  }

  get activity(): Activity {
    return { WaitingFor: [...this.#waits].at(-1)?.what ?? '', Progress: [...this.#progress.values()] };
  }

  /** Runs the step and returns its error, if any. @throws if the state can't be written, which is no step failure */
  async finish(): Promise<AppError | undefined> {
    this.#restartStallTimer();
    const work = Promise.resolve().then(() => this.#step.run(this));
    const error = await unlessAborted(work, this.signal).then(() => undefined, AppError.from);
    this.stop();
    this.#stall?.cancel();

    // What is under way must have had its effect before the operation is undone.
    const stopTimer = this.context.clock.after(stepStopTimeoutMs, () => this.#abandon.abort());
    await unlessAborted(Promise.allSettled([work, ...this.#calls]), this.#callSignal).catch(() => undefined);
    stopTimer.cancel();

    if (this.#storageError) throw this.#storageError;
    return error;
  }

  get #callSignal(): AbortSignal {
    return AbortSignal.any([this.#term, this.#abandon.signal]);
  }

  stop(): void {
    this.#end.abort(new AppError('canceled', 'the step was stopped'));
  }

  #stopForStorage(error: unknown): void {
    this.#storageError = error;
    this.stop();
  }

  #restartStallTimer(): void {
    this.#stall?.cancel();
    if (this.#waits.size > 0 || this.signal.aborted) return;
    const { description, stallMs = operationStallTimeoutMs } = this.#step;
    const message = `the step "${description}" made no progress for ${formatDuration(stallMs * millisecond)}`;
    this.#stall = this.context.clock.after(stallMs, () => this.#end.abort(new AppError('timeout', message)));
  }

  #rowIn(state: StateReader): OperationRow {
    return must(state.get('operations', this.id), 'operation');
  }

  /** Commits a change of the operation's row. A storage failure stops the attempt, so that it is repeated. */
  async #update(change: (tx: Tx, stamp: Stamp) => Partial<OperationRow>): Promise<void> {
    const stamp = stampFor(this.context);
    let isRejectedByStep = false;
    try {
      await this.context.writes.write('advance operation', (tx) => {
        isRejectedByStep = true;
        this.signal.throwIfAborted();
        updateOperation(tx, this.id, change(tx, stamp()));
        isRejectedByStep = false;
      });
    } catch (error) {
      if (!isRejectedByStep && AppError.from(error).code !== 'invalid') this.#stopForStorage(error);
      throw error;
    }
    this.#restartStallTimer();
  }

  readonly stored: Run['stored'] = () => this.#rowIn(this.context.store.snapshot());

  readonly save: Run['save'] = (write) =>
    this.#update((tx, stamp) => ({ Data: { ...this.#rowIn(tx).Data, ...write(tx, stamp) } }));

  readonly log: Run['log'] = (...lines) => this.#addLines(lines, {});

  readonly warn: Run['warn'] = (...lines) => this.#addLines(lines, { IsWarning: true });

  readonly warnIncomplete: Run['warnIncomplete'] = async (...lines) => {
    await this.warn(...lines);
    if (lines.length > 0 && !this.stored().IsPartial) await this.#update(() => ({ IsPartial: true }));
  };

  async #addLines(lines: readonly string[], level: { readonly IsWarning?: true }): Promise<void> {
    const known = new Set(this.stored().Log?.map(({ Text }) => Text));
    const added = lines
      .map((line) => line.slice(0, maxOperationLineLength))
      .filter((line) => !known.has(line));
    if (added.length === 0) return;

    await this.#update((tx, { nowIso }) => {
      const old = this.#rowIn(tx).Log ?? [];
      const first = (old.at(-1)?.Number ?? 0) + 1;
      const numbered = added.map((Text, at) => ({ Number: first + at, Time: nowIso, Text, ...level }));
      return { Log: [...old, ...numbered].slice(-maxOperationLines) };
    });
  }

  readonly report: Run['report'] = (Name, progress) => {
    const shown = progress && { DoneBytes: 0, TotalBytes: 0, ...progress, Name };
    if (isDeepStrictEqual(shown, this.#progress.get(Name))) return;
    if (shown) this.#progress.set(Name, shown);
    else this.#progress.delete(Name);
    this.#restartStallTimer();
  };

  readonly waitFor: Run['waitFor'] = async (what, work) => {
    const wait = { what };
    this.#waits.add(wait);
    this.#restartStallTimer();
    try {
      return await unlessAborted(work, this.signal);
    } finally {
      this.#waits.delete(wait);
      this.#restartStallTimer();
    }
  };

  readonly needsPerson: Run['needsPerson'] = async (what) => {
    const isResolved = ({ ResolvedAt, Position }: OperationRow): boolean => ResolvedAt === Position;
    await this.#update((tx) => (isResolved(this.#rowIn(tx)) ? {} : { Needs: what }));
    const resolved = this.until((state, watch) => {
      watch.row('operations', this.id);
      return isResolved(this.#rowIn(state));
    });
    await this.waitFor(`a person to ${what}`, resolved);
  };

  readonly until: Run['until'] = async (look) => {
    for (;;) {
      this.signal.throwIfAborted();
      const { value } = await this.context.store.blockingQuery({
        minIndex: 1,
        maxWaitMs: operationStallTimeoutMs,
        signal: this.signal,
        run: (state, watch) => {
          const found = look(state, watch);
          return { index: found === undefined || found === false ? 1 : 2, value: found };
        },
      });
      if (value !== undefined && value !== false) return value;
    }
  };

  readonly call: Run['call'] = async (method, given) => {
    const { authorizer, options, random, self } = this.context;
    const signal = this.#callSignal;
    const { Starter, Namespace } = this.stored();
    const starter = must(Starter, 'starter of the operation');
    this.signal.throwIfAborted();

    const AuthToken = random.uuid();
    const args = make(method.request, {
      Namespace,
      ...(given as object),
      AuthToken,
      Region: options.region,
    } as never);
    const call = authorizer.lend(AuthToken, starter, () =>
      unlessAborted(self().call(method, args as never, { signal }), signal),
    );

    this.#calls.add(call);
    try {
      return await call;
    } catch (error) {
      if (hasReason(error, 'write-refused')) this.#stopForStorage(error);
      throw error;
    } finally {
      this.#calls.delete(call);
    }
  };
}
