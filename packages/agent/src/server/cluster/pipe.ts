// SPDX-License-Identifier: MPL-2.0
// Two open streams as one: a server between a caller and who answers it.

import type { StreamMethod } from '@serai/api';
import { AppError } from '#base';
import type { RpcStream } from '#rpc';

/** Returns when the remote end has said everything, or either side is gone. */
export async function pipe(
  method: StreamMethod,
  between: { readonly caller: RpcStream; readonly remote: RpcStream; readonly signal: AbortSignal },
): Promise<void> {
  const { caller, remote } = between;
  const input = method.send ? copyInput(caller, remote) : undefined;
  await copyFrames(remote, caller, between);
  caller.close();
  await input;
}

/** Frames of the caller to the remote end. A caller that is gone ends the call there, too. */
async function copyInput(caller: RpcStream, remote: RpcStream): Promise<void> {
  try {
    for await (const frame of caller.frames()) await remote.send(frame);
  } catch {
    // either side is gone: the other direction says why
  }
}

/** Frames of the remote end to the caller, until either side ends. */
export async function copyFrames(
  remote: RpcStream,
  caller: RpcStream,
  { signal }: { readonly signal: AbortSignal },
): Promise<void> {
  const end = (): void => remote.close();
  signal.addEventListener('abort', end, { once: true });
  try {
    for await (const frame of remote.frames()) await caller.send(frame);
    // A caller that lost its right learns so; one that is gone learns nothing.
    if (signal.reason instanceof AppError) throw signal.reason;
  } finally {
    signal.removeEventListener('abort', end);
    remote.close();
  }
}
