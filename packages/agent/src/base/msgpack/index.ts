// SPDX-License-Identifier: MPL-2.0
// Msgpack codec compatible with Go's, for Nomad's RPC and Serf's gossip. Depends only on the structure of schemas, not
// on the API package.

export * from './codec.ts';
export { MsgpackError } from './error.ts';
export { defaultMsgpackLimits, type MsgpackLimits, MsgpackReader } from './reader.ts';
export { MsgpackScanner, type ScanLimits } from './scanner.ts';
export type { MsgpackShape } from './shape.ts';
export { MsgpackEncodeError, MsgpackWriter } from './writer.ts';
