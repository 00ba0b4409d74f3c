// SPDX-License-Identifier: MPL-2.0
// A client agent's evidence. The servers record every call that reaches them, so a client reports only the requests that
// it has served or refused by itself, such as a reload.

import { type AuditEvent, auditKinds } from '@serai/api';
import { type Clock, type Logger, minuteMs, Notifier, type Random, type Startable, TaskSet } from '#base';
import { type AuditedOutcome, type Decision, failureTexts } from '../call.ts';
import { eventOf } from '../reading/event.ts';
import { Evidence, type EvidenceOutput } from './recorder.ts';

/** Maximum number of events that a client keeps while no server takes them. Further ones are only counted. */
const maxUnreportedEvents = 2_000;
/** Maximum number of events in one report. */
export const maxReportedEvents = 100;
/** Milliseconds for which a stopping client tries to report its last events. */
const lastReportMs = 1_000;

interface Dependencies {
  readonly send: (events: readonly AuditEvent[], signal: AbortSignal) => Promise<unknown>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Queues a client's events, and sends them to the servers. */
export class ClientEvidence implements EvidenceOutput, Startable {
  readonly recorder: Evidence;
  readonly countsReads = true;
  readonly #deps: Dependencies;
  readonly #tasks: TaskSet;
  readonly #added = new Notifier();
  readonly #queue: AuditEvent[] = [];
  #dropped = 0;

  constructor(dependencies: Dependencies) {
    this.#deps = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
    this.recorder = new Evidence(this, dependencies.clock);
  }

  async start(): Promise<void> {
    const { clock, log } = this.#deps;
    this.#tasks.run('audit reports', async (signal) => {
      for (let pauseMs = 0; ; ) {
        if (this.#queue.length === 0) await this.#added.next(signal);
        try {
          await this.#report(signal);
          pauseMs = 0;
        } catch (error) {
          log.debug('audit events not reported', { error });
          pauseMs = Math.min(minuteMs, 2 * pauseMs + 500);
          await clock.sleep(pauseMs, signal);
        }
      }
    });
  }

  async stop(): Promise<void> {
    await this.#tasks.stop();
    this.recorder.stop();
    const late = new AbortController();
    const timer = this.#deps.clock.after(lastReportMs, () => late.abort());
    await this.#report(late.signal).catch(() =>
      this.#deps.log.warn('audit events not reported', { count: this.#queue.length + this.#dropped }),
    );
    timer.cancel();
  }

  requireWritable(): void {}

  write(decision: Decision): undefined {
    const { clock, random } = this.#deps;
    if (this.#queue.length < maxUnreportedEvents)
      this.#queue.push(eventOf(decision, { id: random.uuid(), at: clock.nowIso() }));
    else this.#dropped += decision.count ?? 1;
    this.#added.notify();
  }

  async #report(signal: AbortSignal): Promise<void> {
    while (this.#queue.length > 0) {
      const events = this.#queue.slice(0, maxReportedEvents);
      await this.#deps.send(events, signal);
      this.#queue.splice(0, events.length);
      const count = this.#dropped;
      this.#dropped = 0;
      if (count > 0) this.write({ ...lostEvents, count });
    }
  }
}

const lostEvents: Decision = {
  call: {
    entry: 'http',
    weight: 'rescue',
    kind: 'change',
    operation: 'audit.lost',
    capability: 'none',
    object: '',
    namespace: '*',
    detail: "the client's queue was full, so only its own log has these events",
    verb: '',
    endpoint: '',
    caller: { accessorId: '', address: '' },
  },
  outcome: { status: 500, failure: 'limit' },
};

/** Returns the decision that a client has reported. Only `relay`, the client's node, vouches for it. */
export function reportedDecision(event: AuditEvent, relay: string): Decision {
  const { AccessorID, TokenName: name, Address: address, Certificate: certificate } = event;
  const failures = Object.keys(failureTexts) as NonNullable<AuditedOutcome['failure']>[];
  const failure = failures.find((each) => failureTexts[each] === event.Error);
  return {
    call: {
      entry: 'http',
      // Never rejected, even if the audit log can't be written.
      weight: 'rescue',
      kind: auditKinds.find((kind) => kind === event.Kind) ?? 'change',
      operation: event.Operation,
      capability: event.Capability ?? '',
      object: event.Object,
      namespace: event.Namespace,
      detail: event.Detail,
      verb: event.Verb ?? '',
      endpoint: event.Endpoint ?? '',
      caller: { accessorId: AccessorID, name, users: event.Users ?? undefined, address, certificate, relay },
    },
    outcome: {
      status: event.Status,
      ...(failure && { failure }),
      explanation: event.ExplanationID,
      deniedBy: event.DeniedBy,
      rights: event.Rights ?? [],
    },
    count: event.Count || undefined,
    since: Date.parse(event.Since ?? '') > 0 ? event.Since : event.Time,
  };
}
