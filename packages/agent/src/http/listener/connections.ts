// SPDX-License-Identifier: MPL-2.0
// Tracks open connections: limits them per IP address, and knows which have a response in progress.

import type { Socket } from 'node:net';
import type { Metrics } from '#base';

const text = 'Your IP is issuing too many concurrent connections, please rate limit your calls\n';
const refusal = [
  'HTTP/1.1 429 Too Many Requests',
  'Content-Type: text/plain',
  `Content-Length: ${text.length}`,
  'Connection: close',
  '',
  text,
].join('\r\n');

export class Connections {
  readonly #limit: number;
  readonly #metrics: Metrics;
  readonly #perAddress = new Map<string, number>();
  /** Answers under way. */
  readonly #open = new Map<Socket, number>();
  /** Admitted, and still shaking hands. */
  readonly #waiting = new Set<Socket>();
  readonly #retired = new Set<Socket>();
  /** No request has come in yet. */
  readonly #fresh = new Set<Socket>();
  #closing = false;

  /** 0: no limit */
  constructor(limitPerAddress: number, dependencies: { readonly metrics: Metrics }) {
    this.#limit = limitPerAddress;
    this.#metrics = dependencies.metrics;
  }

  /** False: the connection has been answered and closed. */
  admit(socket: Socket): boolean {
    const address = socket.remoteAddress ?? '';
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

  /** Requests may come on it: the admitted socket, or what encrypts it. */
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

  /**
   * Takes no further requests: ends now, or after its answer. With `first`, what has just been opened still gets one: its
   * request is on the way, and unlike on a kept connection its sender would not send it anew.
   */
  retire(socket: Socket, options: { readonly first: boolean }): void {
    const idle = (this.#open.get(socket) ?? 0) === 0;
    if (idle && !(options.first && this.#fresh.has(socket))) socket.destroySoon();
    else this.#retired.add(socket);
  }

  /** A request has come in on it. */
  begin(socket: Socket): void {
    this.#fresh.delete(socket);
    this.#open.set(socket, (this.#open.get(socket) ?? 0) + 1);
  }

  /** Its answer is out. */
  end(socket: Socket): void {
    const left = (this.#open.get(socket) ?? 1) - 1;
    if (left === 0 && (this.#closing || this.#retired.has(socket))) socket.destroySoon();
    else if (this.#open.has(socket)) this.#open.set(socket, left);
  }

  /** Idle ones end now, the others after their answer. */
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
