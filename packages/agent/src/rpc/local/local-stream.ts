// SPDX-License-Identifier: MPL-2.0
// Two ends of a stream inside one process: frames pass by reference, nothing is encoded.

import type { RpcStream } from '../caller.ts';
import { FrameQueue } from './frame-queue.ts';

/** The two ends of an in-process RPC stream. */
export interface StreamEnds {
  readonly caller: RpcStream;
  readonly callee: RpcStream;
  /** Aborted when the caller closed its end. */
  readonly callerGone: AbortSignal;
}

/** Creates an in-process RPC stream. */
export function localStream(): StreamEnds {
  const toCallee = new FrameQueue();
  const toCaller = new FrameQueue();
  const gone = new AbortController();
  const closeCaller = (): void => {
    toCallee.end();
    toCaller.discard();
    gone.abort();
  };
  return {
    caller: {
      send: (frame) => toCallee.push(frame),
      frames: () => closingAfter(toCaller.read(), closeCaller),
      close: closeCaller,
    },
    callee: {
      send: (frame) => toCaller.push(frame),
      frames: () => toCallee.read(),
      close: () => {
        toCaller.end();
        toCallee.discard();
      },
    },
    callerGone: gone.signal,
  };
}

/** Closes the stream when its reader finishes or stops. */
export async function* closingAfter<T>(frames: AsyncIterable<T>, close: () => void): AsyncGenerator<T> {
  try {
    yield* frames;
  } finally {
    close();
  }
}
