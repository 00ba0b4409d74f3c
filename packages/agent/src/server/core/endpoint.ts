// SPDX-License-Identifier: MPL-2.0
// Pairs RPC methods with their handlers. Permissions and routing are part of each method's declaration in
// packages/api/src/rpc.

import type { ReplyOf, RequestOf, RpcMethod, StreamMethod } from '@serai/api';
import type { RpcContext, RpcStream } from '#rpc';
import type { AccessGuard } from '../authz/guard.ts';

/** What a server's RPC handler knows about its call, with the object that checks the caller's ACL permissions. */
export interface ServerCall extends RpcContext {
  readonly guard: AccessGuard;
}

/** Handles one request-response RPC method on a server. */
export type Handler<M extends RpcMethod> = (
  args: RequestOf<M>,
  call: ServerCall,
) => Promise<ReplyOf<M>> | ReplyOf<M>;
/** Handles one streaming RPC method on a server. */
export type StreamHandler<M extends StreamMethod> = (
  args: RequestOf<M>,
  stream: RpcStream,
  call: ServerCall,
) => Promise<void>;

/** A request-response RPC method with its server-side handler. */
export interface Endpoint {
  readonly method: RpcMethod;
  readonly handler: Handler<RpcMethod>;
}
/** A streaming RPC method with its server-side handler. */
export interface StreamEndpoint {
  readonly method: StreamMethod;
  readonly handler: StreamHandler<StreamMethod>;
}

/** Pairs an RPC method with its handler. */
export function endpoint<M extends RpcMethod>(method: M, handler: Handler<M>): Endpoint {
  // The router calls it with this method's arguments only.
  return { method, handler: handler as unknown as Handler<RpcMethod> };
}

/** Pairs a streaming RPC method with its handler. */
export function streamEndpoint<M extends StreamMethod>(method: M, handler: StreamHandler<M>): StreamEndpoint {
  return { method, handler: handler as unknown as StreamHandler<StreamMethod> };
}

/** The request type of an RPC method. */
export type Args<M extends RpcMethod> = RequestOf<M>;
/** The response type of an RPC method. */
export type Reply<M extends RpcMethod> = ReplyOf<M>;
