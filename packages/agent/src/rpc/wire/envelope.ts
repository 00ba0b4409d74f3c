// SPDX-License-Identifier: MPL-2.0
// The objects around a call: headers of msgpack-RPC and of the streaming handshake. Keys in the order Go writes them.

import { opt, type Static, str, struct, uint } from '@serai/api';

/** Header of a msgpack-RPC request. */
export const RequestHeader = struct('Request', { Seq: uint, ServiceMethod: str });
export interface RequestHeader extends Static<typeof RequestHeader> {}

/** Header of a msgpack-RPC response. If `Error` is "", the body is the reply. Otherwise it is an empty map. */
export const ResponseHeader = struct('Response', {
  Error: str,
  /** The error's reason code, if it has one. Only Serai sends and reads it. */
  Reason: opt(str),
  Seq: uint,
  ServiceMethod: str,
});
export interface ResponseHeader extends Static<typeof ResponseHeader> {}

/** The first message of a streaming RPC, which names the method. */
export const StreamingRequest = struct('StreamingRpcHeader', { Method: str });
/** The reply to the opening message of a streaming RPC. `Error` is "" if the requested method was accepted. */
export const StreamingAck = struct('StreamingRpcAck', { Error: str });

/** The body of an RPC error response: an empty msgpack map. */
export const emptyBody = Buffer.from([0x80]);
