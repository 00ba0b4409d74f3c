// SPDX-License-Identifier: MPL-2.0
// The queue in front of an audit sink. It batches lines while a write is in progress, retries failures and notifies
// waiting calls.

import { AppError, type Clock, endOfTurn, type Logger, type Metrics, type Timer } from '#base';
import type { Sink } from './sink.ts';

/**
 * Maximum number of characters queued for an audit sink. Beyond it, an enforced sink rejects calls and a best-effort
 * sink drops lines.
 */
export const maxPendingLength = 16 * 1024 * 1024;
/** Milliseconds between attempts to write to an audit log destination that failed. */
export const sinkRetryMs = 1_000;

/** Settings of the write queue in front of an audit log sink: whether calls that can't be recorded are rejected. */
export interface SinkQueueOptions {
  /** Whether calls that can't be recorded are rejected. */
  readonly enforced: boolean;
}
/** The audit log sink that a write queue feeds, and the clock, logger and metrics that the queue uses. */
export interface SinkQueueDependencies {
  readonly sink: Sink;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Called when writes start to fail. */
  readonly onFailure?: () => void;
  /** Called when writes work again, with the number of lines that were dropped in the meantime. */
  readonly onRecovery?: (lost: number) => void;
}

interface Waiter {
  readonly durable: boolean;
  readonly resolve: () => void;
  readonly reject: (error: AppError) => void;
}

/** Batches and retries the writes to one audit sink. */
export class SinkQueue {
  readonly enforced: boolean;
  readonly #dependencies: SinkQueueDependencies;
  #lines: string[] = [];
  #waiters: Waiter[] = [];
  #pendingLength = 0;
  #working: Promise<void> | undefined;
  #unsynced: Waiter[] = [];
  #syncing: Promise<void> | undefined;
  /** Why the last write failed, or undefined if it succeeded. */
  #reason: string | undefined;
  #lost = 0;
  #retry: Timer | undefined;
  #closed = false;
  #reopen = false;

  constructor({ enforced }: SinkQueueOptions, dependencies: SinkQueueDependencies) {
    this.enforced = enforced;
    this.#dependencies = dependencies;
  }

  get #name(): string {
    return this.#dependencies.sink.name;
  }

  /** The last attempt to write failed; another one follows. */
  get failed(): boolean {
    return this.#reason !== undefined;
  }

  /** A description of the current write failure, or undefined if the last write succeeded. */
  get failureMessage(): string | undefined {
    return this.#reason === undefined
      ? undefined
      : `the audit log (${this.#name}) can't be written: ${this.#reason}`;
  }

  /** Returns the error for a call that can't be recorded, and therefore has no effect. */
  rejection(): AppError {
    const why = this.#reason ?? 'its queue is full';
    return new AppError(
      'unavailable',
      `the audit log (${this.#name}) can't be written, so this call was refused: ${why}. Fix the audit log, or use another server`,
      { status: 503, reason: 'audit-failed' },
    );
  }

  /** Queues a line without waiting for it to be written. */
  add(line: string): void {
    if (this.#closed || this.#pendingLength > maxPendingLength) {
      this.#lost += 1;
      this.#dependencies.metrics.incr('nomad.audit.lost');
      return;
    }
    this.#lines.push(line);
    this.#pendingLength += line.length;
    if (!this.#retry) this.#working ??= this.#work();
  }

  /** Resolves once the line is written, or with `durable` once it is on the disk; rejects when it can't be. */
  record(line: string, durable: boolean): Promise<void> {
    if (this.#closed || this.#pendingLength > maxPendingLength) return Promise.reject(this.rejection());
    const settled = new Promise<void>((resolve, reject) => {
      this.#waiters.push({ durable, resolve, reject });
    });
    this.add(line);
    return settled;
  }

  /** Resolves when everything that was added has been tried. */
  async flush(): Promise<void> {
    this.#retry?.cancel();
    this.#retry = undefined;
    this.#working ??= this.#work();
    await this.#working;
    await this.#syncing;
  }

  /** Reopens the sink between two batches. */
  async reopen(): Promise<void> {
    // The lines that are waiting for this turn's write belong to the old file.
    await endOfTurn();
    if (this.#closed) return;
    this.#reopen = true;
    if (this.#retry) return;
    this.#working ??= this.#work();
    await this.#working;
  }

  async close(): Promise<void> {
    await this.flush();
    this.#closed = true;
    this.#retry?.cancel();
    const { sink, log } = this.#dependencies;
    if (this.#lines.length > 0)
      log.error('audit lines lost', { sink: sink.name, lines: this.#lines.length + this.#lost });
    await sink.close();
  }

  async #work(): Promise<void> {
    // One write for all requests that arrive in this turn of the event loop.
    await endOfTurn();
    while (this.#lines.length > 0 || this.#reopen) {
      const lines = this.#lines;
      const waiters = this.#waiters;
      this.#lines = [];
      this.#waiters = [];
      try {
        if (this.#reopen) await this.#dependencies.sink.reopen();
        this.#reopen = false;
        if (lines.length > 0) await this.#dependencies.sink.write(lines);
      } catch (error) {
        this.#lines = [...lines, ...this.#lines];
        this.#fail(error, [...waiters, ...this.#waiters.splice(0)]);
        break;
      }
      for (const line of lines) this.#pendingLength -= line.length;
      this.#recover();
      for (const waiter of waiters) {
        if (waiter.durable) this.#unsynced.push(waiter);
        else waiter.resolve();
      }
      if (this.#unsynced.length > 0) this.#syncing ??= this.#sync();
    }
    this.#working = undefined;
  }

  async #sync(): Promise<void> {
    while (this.#unsynced.length > 0) {
      const waiters = this.#unsynced.splice(0);
      try {
        await this.#dependencies.sink.sync();
        for (const { resolve } of waiters) resolve();
      } catch (error) {
        this.#fail(error, waiters);
      }
    }
    this.#syncing = undefined;
  }

  #fail(error: unknown, waiters: readonly Waiter[]): void {
    const { sink, clock, log, metrics } = this.#dependencies;
    metrics.incr('nomad.audit.failure');
    const isNew = !this.failed;
    if (isNew) log.error('audit log not written', { sink: sink.name, refusing_calls: this.enforced, error });
    this.#reason = AppError.from(error).message;
    if (isNew) this.#dependencies.onFailure?.();
    for (const { reject } of waiters) reject(this.rejection());
    this.#retry ??= clock.after(
      sinkRetryMs,
      () => {
        this.#retry = undefined;
        // The next call finds out whether it works again.
        if (this.#lines.length === 0) this.#reason = undefined;
        else this.#working ??= this.#work();
      },
      { unref: true },
    );
  }

  #recover(): void {
    if (!this.failed) return;
    this.#reason = undefined;
    const { sink, log } = this.#dependencies;
    log.info('audit log written again', { sink: sink.name, lines_lost: this.#lost });
    this.#dependencies.onRecovery?.(this.#lost);
    this.#lost = 0;
  }
}
