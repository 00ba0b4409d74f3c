// SPDX-License-Identifier: MPL-2.0
// The standard streams of a process in a container, over one upgraded connection to the daemon.

import type { Socket } from 'node:net';
import { PassThrough, Writable } from 'node:stream';
import { FrameReader } from '../engine/frames.ts';

/** Splits a connection into input and output, with backpressure. */
export class ProcessStreams {
  readonly stdin: Writable;
  readonly stdout = new PassThrough();
  readonly stderr = new PassThrough();
  /** Resolves when there is no more output. */
  readonly closed: Promise<void>;
  readonly #socket: Socket;
  /** Undefined for a terminal, whose output has no frames. */
  readonly #frames: FrameReader | undefined;

  constructor({ socket, tty }: { readonly socket: Socket; readonly tty: boolean }) {
    this.#socket = socket;
    this.#frames = tty ? undefined : new FrameReader();
    this.stdin = new Writable({
      write: (chunk: Buffer, _, done) => {
        if (socket.destroyed || !socket.writable) done();
        else socket.write(chunk, () => done());
      },
      // In a terminal, end of input is Ctrl-D.
      final: (done) => {
        if (tty) socket.write('\x04', () => done());
        else socket.end(() => done());
      },
    });
    this.stdin.on('error', () => {});
    socket.on('error', () => {});
    socket.on('data', (chunk: Buffer) => this.take(chunk));
    this.closed = new Promise<void>((resolve) => {
      socket.on('end', resolve);
      socket.on('close', resolve);
    }).finally(() => {
      this.stdout.end();
      this.stderr.end();
    });
  }

  take(chunk: Buffer): void {
    if (chunk.length === 0) return;
    if (!this.#frames) this.#pass(this.stdout, chunk);
    else for (const { kind, data } of this.#frames.push(chunk)) this.#pass(this[kind], data);
  }

  #pass(to: PassThrough, data: Buffer): void {
    if (to.write(data)) return;
    this.#socket.pause();
    to.once('drain', () => this.#socket.resume());
  }
}
