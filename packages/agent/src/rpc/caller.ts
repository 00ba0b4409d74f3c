// SPDX-License-Identifier: MPL-2.0
// The interface through which the rest of the agent makes RPCs, whether they are served locally or remotely.

import type { ReplyOf, RequestOf, RpcMethod, StreamMethod } from '@serai/api';

/** Cancellation, timeout and failover options of one RPC. */
export interface CallOptions {
  /** Aborting gives up: the call rejects with code `canceled` and the handler's own signal aborts. */
  readonly signal?: AbortSignal | undefined;
  /** By default, the call waits until it gets a reply or the connection closes. */
  readonly timeoutMs?: number | undefined;
  /**
   * Marks the call as safe to repeat, and fails over to another server if one has not responded within this many
   * milliseconds or is unresponsive. Reads fail over from an unresponsive server anyway.
   */
  readonly failoverAfterMs?: number | undefined;
  /** Receives each permission that the call used, in policy terms. Only a server in this process reports them. */
  readonly onPermission?: (right: string) => void;
}

/** Makes RPCs, whether they are served in this process or by a remote agent. */
export interface RpcCaller {
  /** Rejects with an AppError only. */
  call<M extends RpcMethod>(method: M, args: RequestOf<M>, options?: CallOptions): Promise<ReplyOf<M>>;
  /** Opens a stream. Rejects if the method is unknown or no server is reachable. Later failures arrive as frames. */
  stream(
    method: StreamMethod,
    args: Record<string, unknown>,
    options?: Pick<CallOptions, 'signal' | 'onPermission'>,
  ): Promise<RpcStream>;
}

/**
 * One side of an open streaming RPC, which sends and receives messages (frames) of the types that the RPC method
 * declares, with Uint8Array for bytes. If the method declares `rawTail`, all frames after the first are Uint8Array
 * chunks.
 */
export interface RpcStream {
  /** Resolves when the other side has room for more; rejects with `canceled` once it is gone. */
  send(frame: unknown): Promise<void>;
  /** Ends when the other side has closed. To be iterated once; a caller that stops iterating closes the stream. */
  frames(): AsyncIterable<unknown>;
  /** Nothing more will be sent or read; may be called again. */
  close(): void;
}
