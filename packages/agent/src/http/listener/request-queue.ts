// SPDX-License-Identifier: MPL-2.0
// Serves the pipelined requests of a connection one at a time. node:http starts all that it has read at once, so a
// client that reads nothing could make the agent build and hold thousands of responses.

import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { maxPipelinedRequests } from '../limits.ts';

/** Serializes the pipelined requests of each HTTP connection. */
export class RequestQueue {
  /** The first of each list is being served. */
  readonly #queues = new WeakMap<Socket, (() => void)[]>();

  /** Whether a response on the connection is still to be sent. */
  isBusy(socket: Socket): boolean {
    return (this.#queues.get(socket)?.length ?? 0) > 0;
  }

  /** Calls `serve` once all earlier responses on the connection have been sent; never if it closes first. */
  add(socket: Socket, response: ServerResponse, serve: () => void): void {
    const queue = this.#queues.get(socket) ?? [];
    this.#queues.set(socket, queue);
    if (queue.length > maxPipelinedRequests) {
      socket.destroy();
      return;
    }
    const start = (): void => {
      if (socket.destroyed) return;
      response.once('close', () => {
        queue.shift();
        // In a later turn, so that other connections are served in between.
        if (queue[0]) setImmediate(queue[0]);
      });
      serve();
    };
    if (queue.push(start) === 1) start();
  }
}
