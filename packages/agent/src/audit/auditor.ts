// SPDX-License-Identifier: MPL-2.0
// The interface through which request handlers write to the audit log: one `begin` before a call and one `end` after
// it.

import type { AuditedCall, AuditedOutcome, AuditedSubject, Decision } from './call.ts';

/** The handle through which a request handler records one call in the audit log, from its arrival to its outcome. */
export interface AuditRecord {
  /** Identifies the call in the log and to the caller. */
  readonly id: string;
  /** To be awaited before the call runs: a rejection means that it can't be recorded and must not happen. */
  readonly ready: Promise<void> | undefined;
  /** Sets the call's object and namespace, if they only become known after it began. */
  about(subject: AuditedSubject): void;
  end(outcome: AuditedOutcome): void;
}

/** The interface through which HTTP requests and RPCs are recorded in the audit log. */
export interface Auditor {
  begin(call: AuditedCall): AuditRecord;
}

/** An audit recorder that discards all calls, for use when the audit log is disabled. */
export const noAuditor: Auditor = { begin: () => nothing };

const nothing: AuditRecord = { id: '', ready: undefined, about: () => {}, end: () => {} };

/** The interface through which each decision enters the cluster's audit log, once, where it is made. */
export interface EvidenceRecorder {
  /** @throws AppError `unavailable` if the call must not run, because it could not be recorded */
  admit(call: Pick<AuditedCall, 'kind' | 'weight'>): void;
  /** Records or counts a decision. Its call may be answered once the result has resolved. */
  record(decision: Decision): Promise<void> | undefined;
}

/** An evidence recorder that discards all decisions. */
export const noEvidence: EvidenceRecorder = { admit: () => {}, record: () => undefined };

/** Records a call's outcome in the agent's own audit sinks and the cluster's audit log (`evidence`), without waiting. */
export function recordDecision(
  { auditor, evidence }: { readonly auditor: Auditor; readonly evidence: EvidenceRecorder },
  decision: Decision,
): void {
  auditor.begin(decision.call).end(decision.outcome);
  void evidence.record(decision);
}
