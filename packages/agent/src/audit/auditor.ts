// SPDX-License-Identifier: MPL-2.0
// The interface through which request handlers write to the audit log: one `begin` before a call and one `end` after
// it.

import type { AuditedCall, AuditedOutcome, AuditedSubject } from './call.ts';

export interface AuditRecord {
  /** names the call in the log and to the caller */
  readonly id: string;
  /** To be awaited before the call runs: a rejection means that it can't be recorded and must not happen. */
  readonly ready: Promise<void> | undefined;
  /** What the call is about, where that is known later than that it came. */
  about(subject: AuditedSubject): void;
  /** Reports that a session was authorized and is now running. */
  running?(): void;
  end(outcome: AuditedOutcome): void;
}

export interface Auditor {
  begin(call: AuditedCall): AuditRecord;
}

/** An Auditor that records nothing. */
export const noAuditor: Auditor = { begin: () => nothing };

const nothing: AuditRecord = { id: '', ready: undefined, about: () => {}, end: () => {} };
