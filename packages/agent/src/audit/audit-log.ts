// SPDX-License-Identifier: MPL-2.0
// An agent's audit log: formats calls as lines, hash-chains them and writes them to the sinks.

import { createPublicKey, type KeyObject } from 'node:crypto';
import {
  AppError,
  type Clock,
  hourMs,
  type Logger,
  type Metrics,
  type Random,
  type Startable,
  Ticker,
} from '#base';
import type { Auditor, AuditRecord } from './auditor.ts';
import {
  type AuditedCall,
  type AuditedOutcome,
  type AuditedSubject,
  isRefusal,
  type Stage,
  stages,
} from './call.ts';
import { type ChainHead, emptyChain, HashChain, keyId, signHead } from './chain.ts';
import { type LogTail, loadHead, loadSigningKey, readTail, saveHead } from './chain-files.ts';
import { type FormattedCall, formatCall, formatCompleteEvent, formatReceivedEvent } from './event-text.ts';
import { type AuditFilter, AuditFilters } from './filter.ts';
import type { Sink } from './sinks/sink.ts';
import { SinkQueue } from './sinks/sink-queue.ts';

/** Interval in milliseconds between signature lines in the audit log, while there are unsigned lines. */
export const sealIntervalMs = 5_000;

/** Maximum number of denied reads and anonymous requests per hour in sinks that get only evidence. The servers count the rest. */
const maxHourlyDenials = 1_000;

/** A destination of the audit log, with its delivery guarantee. */
export interface AuditSink {
  readonly sink: Sink;
  /** Whether a call is rejected if this sink can't record it. Otherwise lines may be lost. */
  readonly enforced: boolean;
  /** The file from which the hash chain is resumed at startup, if the sink can be read back. */
  readonly path?: string;
}

/**
 * The settings of an agent's audit log: the directory of its signing key, the agent's name, and its sinks and filters.
 */
export interface AuditLogOptions {
  /** The directory for the signing key and the chain's head. */
  readonly directory: string;
  /** The agent's name. */
  readonly agent: string;
  readonly sinks: readonly AuditSink[];
  readonly filters: readonly AuditFilter[];
  /** Whether the sinks get no routine reads, and only a limited number of denials. */
  readonly onlyEvidence?: boolean;
}

/** The clock, randomness, logger and metrics that the audit log uses. */
export interface AuditLogDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Called whenever a sink starts to fail. */
  readonly onFailure?: () => void;
}

/** The Auditor that writes hash-chained, periodically signed lines to the configured sinks. */
export class AuditLog implements Auditor, Startable {
  readonly #options: AuditLogOptions;
  readonly #dependencies: AuditLogDependencies;
  readonly #queues: readonly SinkQueue[];
  #filters: AuditFilters;
  #chain = new HashChain(emptyChain);
  #key: KeyObject | undefined;
  #sealed = 0;
  /** Woken by each unsigned line, once the log has started. */
  #seals: Ticker | undefined;
  #sealing: Promise<void> = Promise.resolve();
  #denials = { untilMs: 0, count: 0 };

  constructor(options: AuditLogOptions, dependencies: AuditLogDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#filters = new AuditFilters(options.filters);
    this.#queues = options.sinks.map(
      ({ sink, enforced }) => new SinkQueue({ enforced }, { ...dependencies, sink }),
    );
  }

  /** @throws if an enforced sink can't be opened */
  async start(): Promise<void> {
    const { directory, sinks } = this.#options;
    this.#key = await loadSigningKey(directory);
    const paths = sinks.flatMap(({ path }) => path ?? []);
    const tails = await Promise.all(paths.map((path) => readTail(path)));
    for (const { sink, enforced } of sinks) {
      await sink.open().catch((error: unknown) => {
        if (enforced) throw cannotOpen(sink, error);
        this.#dependencies.log.error('audit log not opened', { sink: sink.name, error });
      });
    }
    await this.#begin(await loadHead(directory), tails);
    this.#seals = new Ticker(this.#dependencies.clock, sealIntervalMs, () => {
      this.#seal();
      return false;
    });
    this.#seals.wake();
  }

  async stop(): Promise<void> {
    this.#seals?.cancel();
    this.#seal();
    await this.#sealing;
    for (const queue of this.#queues) await queue.close();
  }

  /** Replaces the filters. */
  configure({ filters }: Pick<AuditLogOptions, 'filters'>): void {
    this.#filters = new AuditFilters(filters);
  }

  /** The reason why calls are currently rejected, or undefined if all enforced sinks work. */
  get failureMessage(): string | undefined {
    return this.#queues.find((queue) => queue.enforced && queue.failed)?.failureMessage;
  }

  /** Reopens the log files, for external log rotation. */
  async reopen(): Promise<void> {
    await Promise.all(this.#queues.map((queue) => queue.reopen()));
  }

  begin(call: AuditedCall): AuditRecord {
    if (call.weight === 'none') return this.#afterward(call, { ifAllowed: false });
    const { accessorId, holder } = call.caller;
    if (this.#options.onlyEvidence && (call.kind === 'read' || (accessorId === '' && holder === undefined)))
      return this.#afterward(call, { ifAllowed: call.kind !== 'read' });
    const text = formatCall(this.#dependencies.random.uuid(), call);
    const ready = this.#received(call, text);
    // Avoids an unhandled rejection if the caller does not await it.
    ready?.catch(() => {});
    let last = { call, text };
    const about = (subject: AuditedSubject): void => {
      const known = { ...call, ...subject };
      last = { call: known, text: formatCall(text.id, known) };
    };
    return { id: text.id, ready, about, end: (outcome) => this.#complete(last.call, last.text, outcome) };
  }

  /** Records a call only once it has ended: if it is denied, and with `ifAllowed` also if it succeeds. */
  #afterward(call: AuditedCall, { ifAllowed }: { readonly ifAllowed: boolean }): AuditRecord {
    let known = call;
    const about = (subject: AuditedSubject): void => {
      known = { ...call, ...subject };
    };
    const end = (outcome: AuditedOutcome): void => {
      const isWanted = isRefusal(outcome) ? this.#admitsDenial() : ifAllowed && !outcome.failure;
      if (isWanted) this.#complete(known, formatCall(this.#dependencies.random.uuid(), known), outcome);
    };
    return { id: '', ready: undefined, about, end };
  }

  #admitsDenial(): boolean {
    const nowMs = this.#dependencies.clock.monotonicMs();
    if (nowMs >= this.#denials.untilMs) this.#denials = { untilMs: nowMs + hourMs, count: 0 };
    return !this.#options.onlyEvidence || ++this.#denials.count <= maxHourlyDenials;
  }

  #received(call: AuditedCall, text: FormattedCall): Promise<void> | undefined {
    if (this.#drops(call, stages.received)) return undefined;
    const isRescue = call.weight === 'rescue';
    const failed = isRescue ? undefined : this.#queues.find((queue) => queue.enforced && queue.failed);
    if (failed) return Promise.reject(failed.rejection());
    const line = this.#chain.link(formatReceivedEvent(text, this.#dependencies.clock.nowIso()));
    if (isRescue) {
      this.#add(line);
      return undefined;
    }
    this.#seals?.wake();
    return this.#record(line, call.weight === 'critical');
  }

  #complete(call: AuditedCall, text: FormattedCall, outcome: AuditedOutcome): void {
    if (this.#drops(call, stages.complete)) return;
    this.#add(this.#chain.link(formatCompleteEvent(text, this.#dependencies.clock.nowIso(), outcome)));
  }

  #drops(call: AuditedCall, stage: Stage): boolean {
    return this.#queues.length === 0 || this.#filters.drops(call, stage);
  }

  #add(line: string): void {
    this.#seals?.wake();
    for (const queue of this.#queues) queue.add(line);
  }

  /** Writes a line and waits for the enforced sinks. */
  #record(line: string, durable: boolean): Promise<void> | undefined {
    const waits: Promise<void>[] = [];
    for (const queue of this.#queues) {
      if (queue.enforced) waits.push(queue.record(line, durable));
      else queue.add(line);
    }
    return waits.length > 1 ? Promise.all(waits).then(() => {}) : waits[0];
  }

  /** Resumes the hash chain at the end of the log, and reports missing lines. */
  async #begin(saved: ChainHead, tails: readonly LogTail[]): Promise<void> {
    const { clock, log } = this.#dependencies;
    const last = tails.reduce<ChainHead>((best, { head }) => (head.seq > best.seq ? head : best), emptyChain);
    const lost = saved.seq > last.seq && tails.some(({ empty }) => !empty);
    this.#chain = new HashChain(saved.seq > last.seq ? saved : last);
    if (lost) log.warn('audit log has lost lines', { from: last.seq + 1, to: saved.seq });
    // Terminate a partial line so that it does not merge with the next one.
    if (tails.some(({ torn }) => torn)) this.#add('\n');
    const text = {
      created_at: clock.nowIso(),
      event_type: 'start',
      agent: this.#options.agent,
      key_id: this.#key ? keyId(createPublicKey(this.#key)) : '',
      ...(lost ? { lost: { from: last.seq + 1, to: saved.seq } } : {}),
    };
    await this.#record(this.#chain.link(JSON.stringify(text).slice(0, -1)), true)?.catch((cause: unknown) => {
      const sinks = this.#options.sinks.filter(({ enforced }) => enforced).map(({ sink }) => sink.name);
      throw new AppError(
        'invalid',
        `the audit log ${sinks.join(', ')} can't be written: see the previous log line for the cause`,
        {
          cause,
        },
      );
    });
  }

  #seal(): void {
    const { head } = this.#chain;
    if (head.seq === this.#sealed || !this.#key) return;
    const text = {
      created_at: this.#dependencies.clock.nowIso(),
      event_type: 'seal',
      key_id: keyId(createPublicKey(this.#key)),
      signature: signHead(head, this.#key),
    };
    const line = this.#chain.link(JSON.stringify(text).slice(0, -1));
    const sealed = this.#chain.head;
    this.#sealed = sealed.seq;
    const written = this.#record(line, false);
    this.#sealing = this.#sealing
      .then(() => written)
      .then(() => this.reopen())
      .then(() => saveHead(this.#options.directory, sealed))
      .catch((error: unknown) => this.#dependencies.log.warn('audit log not sealed', { error }));
  }
}

function cannotOpen(sink: Sink, cause: unknown): AppError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new AppError('invalid', `the audit log ${sink.name} can't be opened: ${reason}`, { cause });
}
