// SPDX-License-Identifier: MPL-2.0
// Keeps recent writes, denials and secret reads in memory for the web UI, even if no audit log is configured.

import { type Clock, systemRandom } from '#base';
import type { Auditor, AuditRecord } from './auditor.ts';
import { type AuditedCall, type AuditedOutcome, type AuditedSubject, failureTexts, stages } from './call.ts';
import { type LoggedCall, readCall } from './reading/search.ts';

/** Maximum number of recent audited calls kept in memory. The oldest are dropped first. */
export const maxRecentCalls = 5_000;

/** Reads that expose secrets or access a node. */
const notable =
  /^(variable\.(read|get)|alloc\.exec|job\.action|fs\.|client\.exec|operator\.snapshot|token\.get)/;
/** Read-only operations that use a write method because they take a body. */
const readOnlyOperations = /^(acl\.(may|check|explain)|job\.(plan|parse|validate)|search\.)/;

/**
 * An audit recorder that keeps recent writes, denials and secret reads in memory for the web UI, and passes every call
 * on to another Auditor.
 */
export class RecentCalls implements Auditor {
  readonly #auditor: Auditor;
  readonly #clock: Clock;
  #calls: LoggedCall[] = [];

  /** `auditor` gets every call first. */
  constructor(dependencies: { readonly auditor: Auditor; readonly clock: Clock }) {
    this.#auditor = dependencies.auditor;
    this.#clock = dependencies.clock;
  }

  /** Newest first. */
  get calls(): readonly LoggedCall[] {
    return this.#calls.toReversed();
  }

  /** Loads calls from audit log lines written before the agent started, oldest first. */
  load(lines: Iterable<string>): void {
    const before: LoggedCall[] = [];
    for (const line of lines) {
      const call = readCall(line);
      if (call?.stage === stages.complete && isWorthIt(call)) before.push(call);
    }
    this.#calls = [...before, ...this.#calls].slice(-maxRecentCalls);
  }

  begin(call: AuditedCall): AuditRecord {
    const record = this.#auditor.begin(call);
    if (call.caller.accessorId === '' && call.caller.holder !== undefined) return record;
    let subject: AuditedSubject = call;
    let running: LoggedCall | undefined;
    return {
      id: record.id,
      ready: record.ready,
      about: (known) => {
        subject = known;
        record.about(known);
      },
      running: () => {
        running ??= this.#add(call, { id: record.id, subject, outcome: { status: 0 } });
      },
      end: (outcome) => {
        record.end(outcome);
        if (running) {
          const ended = { ...running, ...resultOf(outcome) };
          this.#calls = this.#calls.map((each) => (each === running ? ended : each));
          return;
        }
        const isChange = isWrite(call.verb) && call.weight !== 'none' && call.weight !== 'read';
        if (isChange || outcome.failure !== undefined || notable.test(call.operation))
          this.#add(call, { id: record.id, subject, outcome });
      },
    };
  }

  #add(
    call: AuditedCall,
    of: { readonly id: string; readonly subject: AuditedSubject; readonly outcome: AuditedOutcome },
  ): LoggedCall {
    const { caller } = call;
    const added = {
      id: of.id || systemRandom.uuid(),
      time: this.#clock.nowIso(),
      accessorId: caller.accessorId || 'anonymous',
      name: caller.name ?? '',
      certificate: caller.certificate ?? '',
      address: caller.address,
      operation: call.operation,
      verb: call.verb,
      endpoint: call.endpoint,
      capability: call.capability,
      object: of.subject.object,
      namespace: of.subject.namespace,
      job: call.job ?? '',
      program: call.program ?? '',
      ...(call.purge && { purge: call.purge }),
      ...resultOf(of.outcome),
    };
    this.#calls.push(added);
    // Cut now and then, not for each call.
    if (this.#calls.length > maxRecentCalls * 1.2) this.#calls = this.#calls.slice(-maxRecentCalls);
    return added;
  }
}

/** The fields of a logged call that describe its outcome. Status 0 means that it is still running. */
function resultOf({
  failure,
  status,
  explanation = '',
  rights = [],
}: AuditedOutcome): Pick<LoggedCall, 'stage' | 'status' | 'error' | 'explanationId' | 'rights'> {
  const stage = status === 0 ? stages.received : stages.complete;
  return {
    stage,
    status,
    error: failure === undefined ? '' : failureTexts[failure],
    explanationId: explanation,
    rights,
  };
}

const isWrite = (verb: string): boolean => verb !== 'GET' && verb !== 'HEAD';

/** Whether a logged call is worth keeping. Log lines do not record whether a call was a read. */
function isWorthIt({ operation, verb, error }: LoggedCall): boolean {
  if (error !== '' || notable.test(operation)) return true;
  return isWrite(verb) && verb !== 'RPC' && !readOnlyOperations.test(operation);
}
