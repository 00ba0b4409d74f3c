// SPDX-License-Identifier: MPL-2.0
// An open WebSocket for route handlers: ordered text messages, backpressure in both directions, and closing.

import type { WebSocket } from 'ws';
import { AppError, type Clock } from '#base';
import { maxSocketBufferBytes, socketCloseMs, socketPingMs, streamStallMs } from '../limits.ts';

/** The WebSocket close codes of RFC 6455, by name. */
export const closeCodes = { normal: 1000, goingAway: 1001, policy: 1008, internal: 1011 } as const;
/** Maximum size in bytes of the reason in a WebSocket close frame. Longer reasons are truncated. */
const maxReasonBytes = 123;

/** An open WebSocket with ordered text messages, backpressure in both directions and keepalive pings. */
export class WebSocketSession {
  readonly #socket: WebSocket;
  readonly #clock: Clock;
  readonly #inbox: string[] = [];
  #wake: (() => void) | undefined;
  #closed = false;
  #answered = true;
  #isSendingPong = false;
  /** Payload of the latest ping that has no pong yet. */
  #unansweredPing: Buffer | undefined;

  constructor(socket: WebSocket, clock: Clock) {
    this.#socket = socket;
    this.#clock = clock;
    const ping = clock.every(socketPingMs, () => this.#ping(), { unref: true });
    socket.on('pong', () => {
      this.#answered = true;
    });
    socket.on('ping', (data: Buffer) => {
      this.#unansweredPing = data;
      this.#pong();
    });
    socket.on('message', (data: Buffer) => {
      this.#answered = true;
      this.#inbox.push(data.toString());
      // one message is held at most: the rest waits in the sender's socket
      socket.pause();
      this.#wake?.();
    });
    // The close event that follows reports the invalid frame.
    socket.on('error', () => {});
    socket.on('close', () => {
      this.#closed = true;
      ping.cancel();
      this.#wake?.();
    });
  }

  /** Ends when the other side has closed, or is gone. */
  async *messages(): AsyncGenerator<string> {
    for (;;) {
      const message = this.#inbox.shift();
      if (message !== undefined) {
        yield message;
        continue;
      }
      if (this.#closed) return;
      this.#socket.resume();
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = undefined;
    }
  }

  /** Sends a text message, waiting for buffer space. @throws AppError if the peer disconnects or stops reading */
  async send(text: Uint8Array | string): Promise<void> {
    if (this.#socket.readyState !== this.#socket.OPEN) throw gone();
    const sent = new Promise<void>((resolve, reject) => {
      this.#socket.send(text, { binary: false }, (error) => (error ? reject(gone()) : resolve()));
    });
    if (this.#socket.bufferedAmount < maxSocketBufferBytes) {
      sent.catch(() => {});
      return;
    }
    const timer = this.#clock.after(streamStallMs, () => this.#socket.terminate());
    try {
      await sent;
    } finally {
      timer.cancel();
    }
  }

  /** Closes gracefully, or forcibly if the peer does not respond. Resolves when the connection is closed. */
  async close(code: number, reason = ''): Promise<void> {
    if (this.#closed) return;
    const closed = new Promise<void>((resolve) => this.#socket.once('close', () => resolve()));
    const timer = this.#clock.after(socketCloseMs, () => this.#socket.terminate());
    this.#socket.close(code, cut(reason));
    // The peer's response has to be read.
    this.#socket.resume();
    await closed;
    timer.cancel();
  }

  /** Sends one pong at a time. RFC 6455 (5.5.3) allows answering only the latest ping. */
  #pong(): void {
    const data = this.#unansweredPing;
    if (!data || this.#isSendingPong || this.#socket.readyState !== this.#socket.OPEN) return;
    this.#unansweredPing = undefined;
    this.#isSendingPong = true;
    this.#socket.pong(data, false, () => {
      this.#isSendingPong = false;
      this.#pong();
    });
  }

  #ping(): void {
    // A pong cannot be seen while reading is paused.
    if (!this.#answered && !this.#socket.isPaused) this.#socket.terminate();
    this.#answered = this.#socket.isPaused;
    if (this.#socket.readyState === this.#socket.OPEN) this.#socket.ping();
  }
}

function gone(): AppError {
  return new AppError('canceled', 'the other side of the WebSocket is gone');
}

/** Whole characters only. */
function cut(reason: string): string {
  let text = reason;
  while (Buffer.byteLength(text) > maxReasonBytes) text = text.slice(0, -1);
  return text.isWellFormed() ? text : text.slice(0, -1);
}
