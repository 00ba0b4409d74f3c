// SPDX-License-Identifier: MPL-2.0
// The audit log: records who made each call and its outcome as hash-chained lines in files, syslog or standard output,
// and reads them back. Must not know about HTTP, RPC or tokens: the layer that accepts a call describes it. A call may
// proceed once `ready` has resolved.

export * from './audit-log.ts';
export * from './auditor.ts';
export * from './call.ts';
export { type ChainHead, readPublicKey } from './chain.ts';
export { keyFile, loadHead, publicKeyFile } from './chain-files.ts';
export { failedOutcome } from './failure.ts';
export type { AuditFilter } from './filter.ts';
export { operationName, searchNamesOf } from './operation.ts';
export * from './reading/lines.ts';
export * from './reading/search.ts';
export * from './reading/verify.ts';
export * from './recent-calls.ts';
export * from './security-watch.ts';
export * from './sinks/file-sink.ts';
export type { Sink } from './sinks/sink.ts';
export * from './sinks/stream-sink.ts';
export * from './sinks/syslog-sink.ts';
