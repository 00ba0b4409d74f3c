// SPDX-License-Identifier: MPL-2.0
import type { RpcMethod, StreamMethod } from '@serai/api';
import type { RpcContext } from '#rpc';

/** A call of a method of this server, as it came in. */
export interface IncomingCall<M extends RpcMethod | StreamMethod = RpcMethod | StreamMethod> {
  readonly method: M;
  readonly args: unknown;
  readonly rpc: RpcContext;
}
