// SPDX-License-Identifier: MPL-2.0
import type { RpcMethod, StreamMethod } from '@serai/api';
import type { RpcContext } from '#rpc';

/** An RPC call as this server received it. */
export interface IncomingCall<M extends RpcMethod | StreamMethod = RpcMethod | StreamMethod> {
  readonly method: M;
  readonly args: unknown;
  readonly rpc: RpcContext;
}
