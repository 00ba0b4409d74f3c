// SPDX-License-Identifier: MPL-2.0
// The layer in front of node:http: counts each connection, terminates TLS if it is enabled, and hands the connection
// over.

import type { Socket } from 'node:net';
import { AppError, type Clock, type Logger } from '#base';
import { type PeerIdentity, TlsAcceptor, type TlsStore } from '#pki';
import { defaultHandshakeTimeoutMs } from '../limits.ts';
import type { Connections } from './connections.ts';

/** The TLS settings, connection tracker and callback with which an HTTP listener accepts TCP connections. */
export interface ConnectionAcceptorOptions {
  readonly handshakeTimeoutMs: number | undefined;
  /** Never requests a client certificate, regardless of `verify_https_client`. */
  readonly browsers: boolean;
  readonly store: TlsStore | undefined;
  readonly connections: Connections;
  readonly admits?: ((socket: Socket) => boolean) | undefined;
  readonly onRevoked?: (peer: PeerIdentity, socket: Socket) => void;
  readonly clock: Clock;
  readonly log: Logger;
  /** Starts reading requests from a socket. */
  readonly serve: (socket: Socket) => void;
}

/** Time in milliseconds for which an idle connection of a replaced certificate waits for a last request. */
const nextRequestMs = 1_000;

/** First byte of a TLS record that holds a handshake message. */
const tlsRecord = 0x16;

const refusal = (status: string, text: string): string =>
  [
    `HTTP/1.0 ${status}`,
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${text.length}`,
    'Connection: close',
    '',
    text,
  ].join('\r\n');
const plainHttpResponse = refusal('400 Bad Request', 'Client sent an HTTP request to an HTTPS server.\n');
const revokedReply = refusal(
  '401 Unauthorized',
  'access with this client certificate was revoked: ask an operator for a new invitation',
);

/** Accepts TCP connections for an HTTP listener: applies the connection limit and terminates TLS. */
export class ConnectionAcceptor {
  readonly #parts: ConnectionAcceptorOptions;
  readonly #acceptor: TlsAcceptor | undefined;
  readonly #timeoutMs: number;
  readonly #revoked = new WeakSet<Socket>();
  readonly #peers = new WeakMap<Socket, PeerIdentity>();

  constructor(parts: ConnectionAcceptorOptions) {
    this.#parts = parts;
    this.#timeoutMs = parts.handshakeTimeoutMs || defaultHandshakeTimeoutMs;
    this.#acceptor =
      parts.store &&
      new TlsAcceptor(
        {
          handshakeTimeoutMs: this.#timeoutMs,
          revokedReply,
          onRevoked: (peer, socket) => parts.onRevoked?.(peer, socket),
          clientCertificate: ({ rules }) =>
            rules.verifyHttpsClient && !parts.browsers ? 'required' : 'none',
        },
        { store: parts.store, log: parts.log },
      );
  }

  /** Returns the identity in a connection's client certificate, if one was required. */
  peerOf(socket: Socket): PeerIdentity | undefined {
    return this.#peers.get(socket);
  }

  /** Whether a connection's certificate or address has lost its access since the handshake. Its further requests must be dropped. */
  isRevoked(socket: Socket): boolean {
    return this.#revoked.has(socket) || this.#parts.admits?.(socket) === false;
  }

  /** Never rejects: a connection that can't be served is closed. */
  async accept(raw: Socket): Promise<void> {
    const { connections, store, log, admits } = this.#parts;
    if (admits?.(raw) === false) return void raw.resetAndDestroy();
    if (!connections.admit(raw)) return;
    try {
      if (store?.http) await this.#acceptTls(raw);
      else this.#open(raw, { raw, peer: undefined, generation: store?.generation ?? 0 });
    } catch (error) {
      log.warn('https connection refused', {
        protocol: 'TLS',
        remote: raw.remoteAddress,
        reason: AppError.from(error).message,
      });
      raw.destroy();
    }
  }

  async #acceptTls(raw: Socket): Promise<void> {
    const first = await this.#firstByte(raw);
    if (first === undefined) return;
    if (first !== tlsRecord) {
      raw.end(plainHttpResponse, () => raw.destroy());
      throw new AppError('denied', 'the peer uses plain HTTP, but tls.http is enabled: use https://');
    }
    const accepted = await this.#acceptor?.accept(raw);
    if (accepted) this.#open(accepted.socket, { raw, ...accepted });
  }

  /** Peeks at the first byte. Returns undefined if none arrives. */
  async #firstByte(raw: Socket): Promise<number | undefined> {
    const timer = this.#parts.clock.after(this.#timeoutMs, () => raw.destroy(), { unref: true });
    try {
      return await new Promise<number | undefined>((resolve) => {
        raw.once('close', () => resolve(undefined));
        raw.once('end', () => resolve(undefined));
        raw.on('error', () => {});
        raw.once('readable', () => {
          const bytes: unknown = raw.read(1);
          if (!(bytes instanceof Buffer)) return resolve(undefined);
          raw.unshift(bytes);
          resolve(bytes[0]);
        });
      });
    } finally {
      timer.cancel();
    }
  }

  #open(
    socket: Socket,
    of: { readonly raw: Socket; readonly peer: PeerIdentity | undefined; readonly generation: number },
  ): void {
    const { connections, store, serve } = this.#parts;
    if (of.peer) this.#peers.set(socket, of.peer);
    connections.open(socket, of.raw);
    const session = store?.sessions.track({
      peer: of.peer,
      encrypted: socket !== of.raw,
      generation: of.generation,
      kind: 'http',
      remote: socket.remoteAddress ?? '',
      // Once TLS is required, plaintext connections are closed immediately.
      drain: () =>
        socket === of.raw && store.http ? connections.retire(socket, { first: false }) : this.#drain(socket),
      finish: () => {
        this.#revoked.add(socket);
        connections.retire(socket, { first: false });
      },
      destroy: () => socket.destroy(),
    });
    socket.once('close', () => session?.end());
    serve(socket);
  }

  /** Closing an idle connection at once would lose a request that is on its way, and clients don't repeat writes. */
  #drain(socket: Socket): void {
    const { connections, clock } = this.#parts;
    connections.announceClose(socket);
    clock.after(nextRequestMs, () => connections.retire(socket, { first: true }), { unref: true });
  }
}
