// SPDX-License-Identifier: MPL-2.0
// Decides which of an agent's decisions become events of the cluster's audit log, and which are only counted.

import { type Clock, dayMs, hourMs } from '#base';
import type { EvidenceRecorder } from '../auditor.ts';
import { type AuditedCall, type Decision, isRefusal } from '../call.ts';
import { Repeats } from './repeats.ts';

/** For how many milliseconds repeats are counted before their number is written. */
export const countingMs = { events: hourMs, routineReads: dayMs } as const;
/** Number of identical secret reads, failures or writes of programs that are recorded one by one in an hour. */
const maxRecordedRepeats = 10;
/** Maximum number of one caller's denials, or failures, of one kind that are recorded with their particulars in an hour. */
const maxRecordedRefusals = 100;
/** The same limit for all callers without a valid token together. */
const maxAnonymousRefusals = 20;
/** Maximum number of one caller's different routine reads that are recorded with their particulars in a day. */
const maxRecordedReads = 1_000;
/** Maximum number of tasks' secret reads that are remembered. Then each is recorded once more. */
const maxRememberedTaskReads = 50_000;

/** Where an agent's events go: into its files on a server, and to the servers on a client. */
export interface EvidenceOutput {
  /** Whether anything keeps the counts of routine reads. */
  readonly countsReads: boolean;
  /** @throws AppError `unavailable` if calls must be rejected, because events can't be written */
  requireWritable(): void;
  /** With `isAwaited`, it may return a promise that rejects if the event is not written. */
  write(decision: Decision, isAwaited: boolean): Promise<void> | undefined;
}

/** Whether programs make this change all day, as with locks and keys. Any other change is always recorded. */
const isWriteOfProgram = ({ kind, operation, caller }: AuditedCall): boolean =>
  kind === 'change' &&
  (caller.isTask === true || /^(kv|consul|session|txn|mesh\.sign-service)\b/.test(operation));

/** The reads with which commands check a change before they submit it. */
const checks = ['job.plan', 'job.validate', 'overview.impact'];

/** Logs a denied check as a denied change: the CLI stops there, and never submits the change itself. */
function asAttempt(decision: Decision): Decision {
  const { call, outcome } = decision;
  return checks.includes(call.operation) && isRefusal(outcome)
    ? { ...decision, call: { ...call, kind: 'change' } }
    : decision;
}

/** An agent's recorder of evidence. */
export class Evidence implements EvidenceRecorder {
  readonly #output: EvidenceOutput;
  readonly #repeats: Repeats;
  readonly #reads: Repeats;
  /** The versions of secrets that each task has read. */
  readonly #taskReads = new Set<string>();

  constructor(output: EvidenceOutput, clock: Clock) {
    const write = (decision: Decision): void => void output.write(decision, false);
    this.#output = output;
    this.#repeats = new Repeats({ periodMs: countingMs.events, recorded: maxRecordedRepeats }, clock, write);
    this.#reads = new Repeats({ periodMs: countingMs.routineReads, recorded: 1 }, clock, write);
  }

  admit({ kind, weight }: Pick<AuditedCall, 'kind' | 'weight'>): void {
    if (kind !== 'read' && weight !== 'rescue') this.#output.requireWritable();
  }

  record(given: Decision): Promise<void> | undefined {
    const decision = asAttempt(given);
    const { call, outcome } = decision;
    // A read that failed has revealed nothing.
    const isRead = call.kind === 'read' || (call.kind === 'secret' && outcome.failure !== undefined);
    if (isRead && !isRefusal(outcome)) return this.#countRead(decision);
    if (!this.#isNew(decision)) return undefined;
    const written = this.#output.write(decision, !outcome.failure);
    // A change has happened, so its reply must not say otherwise. The log holds its event, and reports the gap.
    return call.kind === 'secret' || call.kind === 'shell' ? written : written?.catch(() => {});
  }

  /** Writes the counts so far, for a search. Those of routine reads can wait, unless the search asks for them. */
  flush({ reads }: { readonly reads: boolean }): void {
    this.#repeats.flush();
    if (reads) this.#reads.flush();
  }

  /** Writes all counts, and cancels the timers. */
  stop(): void {
    this.#repeats.endPeriod();
    this.#reads.endPeriod();
  }

  #isNew(decision: Decision): boolean {
    const { call, outcome } = decision;
    const { accessorId, name, isTask } = call.caller;
    if (outcome.failure !== undefined)
      return this.#repeats.isNew(decision, accessorId || name ? maxRecordedRefusals : maxAnonymousRefusals);
    if (call.kind === 'secret' && isTask) return this.#isNewToTask(call);
    if (call.kind === 'secret') return this.#repeats.isNew(decision);
    // Each write has a new index as its detail.
    return !isWriteOfProgram(call) || this.#repeats.isNew({ call: { ...call, detail: undefined }, outcome });
  }

  /** A template watches its secrets for as long as its task runs, so only a new version is news. */
  #isNewToTask({ caller, operation, namespace, object, detail }: AuditedCall): boolean {
    const key = [caller.accessorId, caller.name, operation, namespace, object, detail].join('\0');
    if (this.#taskReads.has(key)) return false;
    if (this.#taskReads.size >= maxRememberedTaskReads) this.#taskReads.clear();
    this.#taskReads.add(key);
    return true;
  }

  /** Counts a routine read by its caller, operation and permissions, which is what a generated policy needs. */
  #countRead({ call, outcome: { rights = [] } }: Decision): undefined {
    if (!this.#output.countsReads) return;
    const { entry, weight, operation, capability, namespace, verb, caller } = call;
    // The instances of a task count together.
    const reader = { ...caller, address: '', ...(caller.isTask && { accessorId: 'task' }) };
    const read: Decision = {
      call: {
        entry,
        weight,
        kind: 'read',
        operation,
        capability,
        namespace,
        verb,
        object: '',
        endpoint: '',
        caller: reader,
      },
      outcome: { status: 200, rights },
    };
    if (this.#reads.isNew(read, maxRecordedReads)) void this.#output.write(read, false);
  }
}
