// SPDX-License-Identifier: MPL-2.0
// Proxies an RPC stream between a caller and the agent that serves it.

import type { StreamMethod } from '@serai/api';
import { AppError } from '#base';
import type { RpcStream } from '#rpc';

/**
 * Proxies a streaming RPC: copies frames between the caller's stream and a remote agent's until the remote end finishes
 * or either side disconnects.
 */
export async function pipeStreams(
  method: StreamMethod,
  between: { readonly caller: RpcStream; readonly remote: RpcStream; readonly signal: AbortSignal },
): Promise<void> {
  const { caller, remote } = between;
  const input = method.send ? copyInput(caller, remote) : undefined;
  await copyFrames(remote, caller, between);
  caller.close();
  await input;
}

/** Copies the caller's frames to the remote end. */
async function copyInput(caller: RpcStream, remote: RpcStream): Promise<void> {
  try {
    for await (const frame of caller.frames()) await remote.send(frame);
  } catch {
    // One side disconnected. The other direction reports the error.
  }
}

/** Copies the frames of a forwarded streaming RPC from the remote agent to the caller until either side ends. */
export async function copyFrames(
  remote: RpcStream,
  caller: RpcStream,
  { signal }: { readonly signal: AbortSignal },
): Promise<void> {
  const end = (): void => remote.close();
  signal.addEventListener('abort', end, { once: true });
  try {
    for await (const frame of remote.frames()) await caller.send(frame);
    // Report lost permissions to the caller.
    if (signal.reason instanceof AppError) throw signal.reason;
  } finally {
    signal.removeEventListener('abort', end);
    remote.close();
  }
}
