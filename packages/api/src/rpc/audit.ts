// SPDX-License-Identifier: MPL-2.0
// Audit.*: searches and verifies the cluster's audit log, and copies it between servers. Not in Nomad.

import { AuditCopyReport, AuditEvent, AuditPage, AuditVerification } from '../objects/audit.ts';
import {
  type Access,
  betweenServers,
  clientOnly,
  here,
  readsShared,
  rescues,
} from '../permissions/access.ts';
import { bool, int, list, ptr, str, struct } from '../schema.ts';
import { GenericRequest, GenericResponse, method, queryMeta, queryOptions, writeRequest } from './method.ts';

/** Any server answers from its own copy, so it works without a leader and while the log can't be written. */
const readsLog = here(rescues(readsShared('operator:audit-read', 'list')));
/** Copying is not audited, since each event would cause the next. */
const copies: Access = { ...here(betweenServers), audit: 'none' };

/**
 * Searches the audit log, newest first, or oldest first with Reverse. An event must match every field that is set. Since
 * and Until are in Unix nanoseconds. Operation, User and Object are patterns with `*`. Without Kinds, reads that were only
 * counted are left out.
 */
export const Audit_Search = method('Audit.Search', readsLog, {
  request: struct('AuditSearchRequest', {
    Since: int,
    Until: int,
    Kinds: list(str),
    Operation: str,
    Outcome: str,
    /** An accessor ID or its prefix. */
    Accessor: str,
    User: str,
    Object: str,
    /** The events' namespace, or '' for all. */
    InNamespace: str,
    /** A part of any name in the event. */
    Text: str,
    ...queryOptions,
  }),
  reply: struct('AuditSearchResponse', { Page: AuditPage, ...queryMeta }),
});

/** Has every server verify its copy of the audit log, and compares the copies. */
export const Audit_Verify = method('Audit.Verify', readsLog, {
  request: GenericRequest,
  reply: struct('AuditVerifyResponse', { Verification: AuditVerification, ...queryMeta }),
});

/** The end of one file of the audit log: its size in bytes, its last line's hash, and that line's time in Unix milliseconds. */
const FileEnd = struct('AuditFileEnd', { Name: str, Size: int, Hash: str, EndMs: int });

/**
 * Lists the files that have grown since the reply with the version After, or all of them. With Wait, it blocks until there
 * is one. With Flush, the server first writes its counts of repeats, and with FlushReads those of routine reads too.
 */
export const Audit_ListFiles = method('Audit.ListFiles', copies, {
  request: struct('AuditListFilesRequest', {
    After: str,
    Wait: bool,
    Flush: bool,
    FlushReads: bool,
    ...queryOptions,
  }),
  reply: struct('AuditListFilesResponse', {
    Files: list(FileEnd),
    Version: str,
    /** Whether the server has events that it can't write. */
    IsBehind: bool,
  }),
});

/** Returns signed lines of a file from a byte offset. */
export const Audit_ReadFile = method('Audit.ReadFile', copies, {
  request: struct('AuditReadFileRequest', { Name: str, Offset: int, ...queryOptions }),
  reply: struct('AuditReadFileResponse', { Lines: str }),
});

/** Verifies a server's copy, and compares it with the ends of the caller's files. Returns the ends of its own. */
export const Audit_VerifyCopy = method('Audit.VerifyCopy', copies, {
  request: struct('AuditVerifyCopyRequest', { Server: str, Files: list(FileEnd), ...queryOptions }),
  reply: struct('AuditVerifyCopyResponse', { Report: ptr(AuditCopyReport), Files: list(FileEnd) }),
});

/** Records the events of requests that a client agent has served without a server. */
export const Audit_Report = method('Audit.Report', here(clientOnly('write')), {
  request: struct('AuditReportRequest', { NodeID: str, Events: list(AuditEvent), ...writeRequest }),
  reply: GenericResponse,
  actsFor: ({ NodeID }) => [NodeID],
});
