// SPDX-License-Identifier: MPL-2.0
// Reads one gossip message from a connection whose peer is not authenticated yet.

import type { Socket } from 'node:net';
import { PacketError } from '../codec/packet-error.ts';
import { type Envelope, streamHeaderBytes } from './envelope.ts';

/** Maximum total size in bytes of incomplete messages on all gossip TCP connections. The read that exceeds it fails. */
export const maxPendingBytes = 32 * 1024 * 1024;

/** Reads and decrypts gossip messages from TCP connections, bounding the memory that unauthenticated peers can use. */
export class StreamReader {
  readonly #envelope: Envelope;
  #pendingBytes = 0;

  constructor(envelope: Envelope) {
    this.#envelope = envelope;
  }

  /**
   * Reads and decrypts one message, which must be preceded by `greeting`.
   * @returns undefined if the peer closed the connection without sending anything
   * @throws PacketError, or the socket's error
   */
  read(socket: Socket, greeting: Buffer): Promise<Buffer | undefined> {
    const chunks: Buffer[] = [];
    let size = 0;
    let needs: number | undefined;
    return new Promise((resolve, reject) => {
      const onData = (chunk: Buffer): void => {
        chunks.push(chunk);
        size += chunk.length;
        this.#pendingBytes += chunk.length;
        try {
          if (this.#pendingBytes > maxPendingBytes)
            throw new PacketError('limit', 'too many connections send at the same time');
          needs ??= this.#length(chunks, { size, greeting });
          if (needs === undefined || size < needs) return;
          finish();
          resolve(this.#envelope.openStream(Buffer.concat(chunks).subarray(greeting.length, needs)));
        } catch (error) {
          finish();
          reject(error);
        }
      };
      const onEnd = (): void => {
        if (size === 0) resolve(undefined);
        else reject(new PacketError('size', 'the connection ended within a message'));
        finish();
      };
      const onError = (error: Error): void => {
        finish();
        reject(error);
      };
      const finish = (): void => {
        this.#pendingBytes -= size;
        size = 0;
        socket.off('data', onData).off('end', onEnd).off('close', onEnd).off('error', onError);
        socket.pause();
      };
      socket.on('data', onData).on('end', onEnd).on('close', onEnd).on('error', onError);
    });
  }

  /** Returns the total length of greeting and message, or undefined if it is not known yet. */
  #length(
    chunks: readonly Buffer[],
    { size, greeting }: { size: number; greeting: Buffer },
  ): number | undefined {
    const [first] = chunks;
    // Reject an invalid first chunk without waiting for a full header.
    if (first && greeting.length === 0) this.#envelope.streamLength(padded(first));
    if (size < greeting.length + streamHeaderBytes) return undefined;
    const head = Buffer.concat(chunks);
    if (!head.subarray(0, greeting.length).equals(greeting))
      throw new PacketError('label', 'a connection of another cluster');
    return greeting.length + this.#envelope.streamLength(head.subarray(greeting.length));
  }
}

/** Long enough to be looked at, with a length that is allowed. */
function padded(head: Buffer): Buffer {
  return head.length >= streamHeaderBytes ? head : Buffer.concat([head.subarray(0, 1), Buffer.alloc(4)]);
}
