// SPDX-License-Identifier: MPL-2.0
// Encodes a stream handler's failure as an error frame, and decodes it for the caller.

import type { StreamErrWrapper, StreamMethod } from '@serai/api';
import { AppError } from '#base';
import type { RpcStream } from './caller.ts';
import type { RpcContext } from './context.ts';
import type { StreamRoute } from './router.ts';
import { codeForStatus, withoutRequestId, withRequestId } from './wire-error.ts';

/** Runs a streaming RPC's handler, sends a failure as the method's error frame, and closes the stream. */
export async function runStreamHandler(
  route: StreamRoute,
  call: { readonly args: unknown; readonly stream: RpcStream; readonly context: RpcContext },
): Promise<AppError | undefined> {
  try {
    await route.handler(call.args, call.stream, call.context);
    return undefined;
  } catch (error) {
    const failure = AppError.from(error);
    if (call.context.signal.aborted) return undefined;
    // The caller may have disconnected, in which case the error is dropped.
    await call.stream.send(failureFrame(route.method, failure)).catch(() => {});
    return failure;
  } finally {
    call.stream.close();
  }
}

/** Encodes an error as the error frame of a streaming RPC method. */
export function failureFrame(method: StreamMethod, error: AppError): unknown {
  if (method.failure === 'wrapper') {
    return { Error: { Message: withRequestId(error), Code: error.status }, Payload: null };
  }
  return {
    SnapshotChecksum: '',
    ErrorCode: error.status,
    ErrorMsg: withRequestId(error),
    Index: 0,
    LastContact: 0,
    KnownLeader: false,
    NextToken: '',
  };
}

/** Returns the error that a streaming RPC frame carries, if any. */
export function frameError(frame: unknown): AppError | undefined {
  const wrapper = frame as Partial<StreamErrWrapper> & { ErrorMsg?: string; ErrorCode?: number };
  if (wrapper.Error) return asError(wrapper.Error.Message, wrapper.Error.Code);
  if (wrapper.ErrorMsg) return asError(wrapper.ErrorMsg, wrapper.ErrorCode ?? null);
  return undefined;
}

function asError(message: string, code: number | null): AppError {
  const status = code === null || code < 400 || code > 599 ? 500 : code;
  const known = withoutRequestId(message);
  return new AppError(codeForStatus(status), known.message, { status, context: known.context });
}

/**
 * Yields the data of each frame of a streaming RPC (Nomad's `StreamErrWrapper`), and throws an AppError if a frame
 * carries an error.
 */
export async function* payloads(stream: RpcStream): AsyncGenerator<Uint8Array> {
  for await (const frame of stream.frames()) {
    const error = frameError(frame);
    if (error) throw error;
    const { Payload } = frame as StreamErrWrapper;
    if (Payload && Payload.length > 0) yield Payload;
  }
}
