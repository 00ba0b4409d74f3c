// SPDX-License-Identifier: MPL-2.0
// The audit log: records who made each call and its outcome as hash-chained lines, and reads them back. Each agent writes
// its requests to its own sinks, and the servers keep the cluster's evidence. Must not know about HTTP, RPC or tokens: the
// layer that accepts a call describes it.

export * from './audit-log.ts';
export * from './auditor.ts';
export * from './call.ts';
export { type ChainHead, readPublicKey } from './chain.ts';
export { keyFile, loadHead, publicKeyFile } from './chain-files.ts';
export { coverageOf, type Gap, unwrittenText } from './evidence/coverage.ts';
export { EvidenceLog, evidenceDirectory, markUnrecorded } from './evidence/log.ts';
export * from './evidence/reports.ts';
export { searchEvidence } from './evidence/search.ts';
export { signerOf } from './evidence/segment.ts';
export { ServerEvidence } from './evidence/server-evidence.ts';
export { divergedSegments, endOf, type SegmentEnd, verifyStore } from './evidence/verify.ts';
export { failedOutcome, type RefusedJob, refusedBy, refusedJobsOf } from './failure.ts';
export type { AuditFilter } from './filter.ts';
export { operationOfCall, operationOfRoute, returnsSecretFor } from './operation.ts';
export { checkCriteria, matcher, type SearchCriteria } from './reading/criteria.ts';
export * from './reading/event.ts';
export * from './reading/lines.ts';
export * from './reading/verify.ts';
export * from './security-watch.ts';
export * from './sinks/file-sink.ts';
export type { Sink } from './sinks/sink.ts';
export * from './sinks/stream-sink.ts';
export * from './sinks/syslog-sink.ts';
