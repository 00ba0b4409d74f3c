// SPDX-License-Identifier: MPL-2.0
// Tracks open connections: limits them per IP address, and knows which have a response in progress.

import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { type Metrics, peerNameOf } from '#base';

const text = 'Your IP is issuing too many concurrent connections, please rate limit your calls\n';
const refusal = [
  'HTTP/1.1 429 Too Many Requests',
  'Content-Type: text/plain',
  `Content-Length: ${text.length}`,
  'Connection: close',
  '',
  text,
].join('\r\n');

/** Tracks an HTTP listener's connections, enforces the per-address limit and closes them gracefully. */
export class Connections {
  readonly #limit: number;
  readonly #metrics: Metrics;
  readonly #perAddress = new Map<string, number>();
  /** The number of responses in progress on each connection. */
  readonly #open = new Map<Socket, number>();
  /** Admitted connections whose TLS handshake is not complete. */
  readonly #waiting = new Set<Socket>();
  readonly #retired = new Set<Socket>();
  /** No request has come in yet. */
  readonly #fresh = new Set<Socket>();
  /** The latest response of each connection, while it is in progress. */
  readonly #responses = new WeakMap<Socket, ServerResponse>();
  /** Connections whose responses say that they close. */
  readonly #ending = new WeakSet<Socket>();
  #closing = false;

  /** 0: no limit */
  constructor(limitPerAddress: number, dependencies: { readonly metrics: Metrics }) {
    this.#limit = limitPerAddress;
    this.#metrics = dependencies.metrics;
  }

  /** Applies the per-address limit. Returns false if the connection was rejected and closed. */
  admit(socket: Socket): boolean {
    const address = peerNameOf(socket);
    const count = this.#perAddress.get(address) ?? 0;
    if (this.#limit > 0 && count >= this.#limit) {
      this.#metrics.incr('nomad.nomad.agent.http.exceeded');
      socket.on('error', () => {});
      socket.end(refusal, () => socket.destroy());
      return false;
    }
    this.#perAddress.set(address, count + 1);
    this.#waiting.add(socket);
    socket.once('close', () => {
      this.#waiting.delete(socket);
      this.#release(address);
    });
    return true;
  }

  /** Marks a connection as ready for requests. `socket` is the admitted socket or its TLS wrapper. */
  open(socket: Socket, admitted: Socket): void {
    this.#waiting.delete(admitted);
    this.#open.set(socket, 0);
    this.#fresh.add(socket);
    socket.once('close', () => {
      this.#open.delete(socket);
      this.#fresh.delete(socket);
      this.#retired.delete(socket);
    });
  }

  /** Closes a connection after its current or next response, which says so. The client then sends nothing more on it. */
  announceClose(socket: Socket): void {
    this.#ending.add(socket);
    const response = this.#responses.get(socket);
    if (response && !response.headersSent) response.setHeader('Connection', 'close');
  }

  /**
   * Closes a connection now, or after its response. With `first`, a new connection may still send one request, since a
   * client would not retry it, as it does on a reused connection.
   */
  retire(socket: Socket, options: { readonly first: boolean }): void {
    const idle = (this.#open.get(socket) ?? 0) === 0;
    if (idle && !(options.first && this.#fresh.has(socket))) socket.destroySoon();
    else this.#retired.add(socket);
  }

  /** Records that a request arrived on a connection. An upgrade has no `response`. */
  begin(socket: Socket, response?: ServerResponse): void {
    if (response) this.#responses.set(socket, response);
    if (this.#ending.has(socket)) this.announceClose(socket);
    this.#fresh.delete(socket);
    this.#open.set(socket, (this.#open.get(socket) ?? 0) + 1);
  }

  /** Records that a response was sent. */
  end(socket: Socket): void {
    const left = (this.#open.get(socket) ?? 1) - 1;
    if (left === 0) this.#responses.delete(socket);
    if (left === 0 && (this.#closing || this.#retired.has(socket))) socket.destroySoon();
    else if (this.#open.has(socket)) this.#open.set(socket, left);
  }

  /** Closes idle connections now, and the others after their response. */
  close(): void {
    this.#closing = true;
    for (const socket of this.#waiting) socket.destroy();
    for (const [socket, busy] of this.#open) if (busy === 0) socket.destroy();
  }

  #release(address: string): void {
    const left = (this.#perAddress.get(address) ?? 1) - 1;
    if (left > 0) this.#perAddress.set(address, left);
    else this.#perAddress.delete(address);
  }
}
