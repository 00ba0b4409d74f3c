// SPDX-License-Identifier: MPL-2.0
// What answers a method of the server. Who may call it, what it needs and which server answers stands in the method's own
// declaration (packages/api/src/rpc).

import type { ReplyOf, RequestOf, RpcMethod, StreamMethod } from '@serai/api';
import type { RpcContext, RpcStream } from '#rpc';
import type { Guard } from '../authz/guard.ts';

/** What a handler is told about the call, and of whom it asks whether the caller may. */
export interface ServerCall extends RpcContext {
  readonly guard: Guard;
}

export type Handler<M extends RpcMethod> = (
  args: RequestOf<M>,
  call: ServerCall,
) => Promise<ReplyOf<M>> | ReplyOf<M>;
export type StreamHandler<M extends StreamMethod> = (
  args: RequestOf<M>,
  stream: RpcStream,
  call: ServerCall,
) => Promise<void>;

export interface Endpoint {
  readonly method: RpcMethod;
  readonly handler: Handler<RpcMethod>;
}
export interface StreamEndpoint {
  readonly method: StreamMethod;
  readonly handler: StreamHandler<StreamMethod>;
}

export function endpoint<M extends RpcMethod>(method: M, handler: Handler<M>): Endpoint {
  // The router calls it with this method's arguments only.
  return { method, handler: handler as unknown as Handler<RpcMethod> };
}

export function streamEndpoint<M extends StreamMethod>(method: M, handler: StreamHandler<M>): StreamEndpoint {
  return { method, handler: handler as unknown as StreamHandler<StreamMethod> };
}

export type Args<M extends RpcMethod> = RequestOf<M>;
export type Reply<M extends RpcMethod> = ReplyOf<M>;
