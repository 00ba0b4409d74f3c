// SPDX-License-Identifier: MPL-2.0
// The cluster's audit log: its events, and what an answer covers. Not in Nomad.

import { bool, int, list, opt, ptr, type Static, str, struct, time } from '../schema.ts';

/**
 * The kinds of audit event. `access` is a change of who may do what, `secret` a read of a secret, and `read` any other
 * read, which is only counted unless it is denied.
 */
export const auditKinds = ['change', 'access', 'login', 'secret', 'shell', 'read'] as const;
export type AuditKind = (typeof auditKinds)[number];

/** The outcomes by which the audit log can be searched. */
export const auditOutcomes = ['ok', 'denied', 'failed'] as const;

/** One event of the audit log. */
export const AuditEvent = struct('AuditEvent', {
  ID: str,
  Time: time,
  /** One of `auditKinds`. */
  Kind: str,
  /** `job.register` */
  Operation: str,
  /** Set if a `job.deregister` call purged the job. */
  Purge: opt(bool),
  Object: str,
  /** The name of an object that is identified by an ID, such as a token. */
  ObjectName: opt(str),
  Namespace: str,
  /** The job of an allocation, and the command of an exec session without its arguments. */
  Job: opt(str),
  Program: opt(str),
  /** The commit that a Git source applied. */
  Commit: opt(str),
  /** What was granted or changed. */
  Detail: opt(str),
  AccessorID: str,
  TokenName: str,
  /** The names of the token's person, from a login or an invitation, if they differ from the token's. The last is the most readable. */
  Users: opt(list(str)),
  Address: str,
  Certificate: opt(str),
  /** The HTTP method and path, or `RPC` and the method's name. */
  Verb: opt(str),
  Endpoint: opt(str),
  /** The permission that the operation declares, and those that the caller used. */
  Capability: opt(str),
  Rights: opt(list(str)),
  Status: int,
  /** '' when it succeeded */
  Error: str,
  /** The rule that refused it. */
  DeniedBy: opt(str),
  /** The ID with which `acl explain` shows why the request was denied. */
  ExplanationID: str,
  /** Set if the event stands for this many repeats, which began at `Since`. */
  Count: opt(int),
  /** When it happened, if that was before it was recorded. */
  Since: opt(time),
  /** The server that recorded it. */
  Agent: str,
});
export interface AuditEvent extends Static<typeof AuditEvent> {}

/** A period whose events an answer lacks. */
export const AuditGap = struct('AuditGap', {
  /** The server whose events are missing, or '' for all. */
  Server: str,
  /** The Unix epoch if the gap has no known beginning. */
  Since: time,
  Until: time,
  /**
   * `retention` or `space`: deleted on purpose. `unrecorded`: the server kept no evidence then. `silent`: it could not be
   * asked for its newest events. `missing`: its files are gone, and nothing explains that.
   */
  Cause: str,
  /** The cause in words. */
  Text: str,
});
export interface AuditGap extends Static<typeof AuditGap> {}

/** Which servers and which period an answer from the audit log covers. */
export const AuditCoverage = struct('AuditCoverage', {
  Since: time,
  Until: time,
  /** The servers that have events in the log, including former ones. */
  Servers: list(str),
  /** What is missing between `Since` and `Until`. If it is empty, the answer is complete. */
  Gaps: list(AuditGap),
});
export interface AuditCoverage extends Static<typeof AuditCoverage> {}

/** One page of a search of the audit log. */
export const AuditPage = struct('AuditPage', {
  Calls: list(AuditEvent),
  /** The servers that did not respond. */
  Silent: list(str),
  Coverage: AuditCoverage,
  /** Continues the search. Only an empty token marks the last page: a page can be empty before that. */
  NextToken: str,
});
export interface AuditPage extends Static<typeof AuditPage> {}

/** The result of verifying one server's copy of the audit log. */
export const AuditCopyReport = struct('AuditCopyReport', {
  Server: str,
  /** Why the server could not be asked, or ''. */
  Error: str,
  Files: int,
  Events: int,
  /** How long the server keeps events, in nanoseconds. */
  Retention: opt(int),
  /** Signs of tampering or damage. */
  Faults: list(str),
  /** Every gap since the log began. */
  Coverage: ptr(AuditCoverage),
});
export interface AuditCopyReport extends Static<typeof AuditCopyReport> {}

/** The result of verifying every server's copy of the audit log. */
export const AuditVerification = struct('AuditVerification', {
  Copies: list(AuditCopyReport),
  /** The keys that have signed the log. */
  Signers: list(struct('AuditSigner', { Server: str, KeyID: str })),
});
export interface AuditVerification extends Static<typeof AuditVerification> {}

/** Classifies an event by its status and error. Returns undefined for a session that has not ended. */
export function auditOutcomeOf({
  Status,
  Error: error,
  DeniedBy,
}: Pick<AuditEvent, 'Status' | 'Error' | 'DeniedBy'>): (typeof auditOutcomes)[number] | undefined {
  if (Status === 0) return undefined;
  if (DeniedBy || Status === 401 || Status === 403) return 'denied';
  return Status >= 400 || error !== '' ? 'failed' : 'ok';
}

/** Returns the name of the person, task or service that caused an event, or '' if it had none. */
export const auditActorOf = ({ Users, TokenName }: Pick<AuditEvent, 'Users' | 'TokenName'>): string =>
  Users?.at(-1) ?? TokenName;
