// SPDX-License-Identifier: MPL-2.0
// The server's side of a handshake: a raw socket in, a verified connection out.

import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { AppError, type Logger } from '#base';
import { type PeerIdentity, peerIdentity } from '../names/peer-identity.ts';
import { peerCertificate } from './peer-certificate.ts';
import type { TlsGeneration, TlsStore } from './tls-store.ts';

/** An incoming TLS connection after its handshake, with the verified peer. */
export interface TlsAccepted {
  readonly socket: TLSSocket;
  /** Undefined if no client certificate is required. */
  readonly peer: PeerIdentity | undefined;
  readonly generation: number;
}

/** The timeout and client certificate policy for incoming TLS handshakes. */
interface TlsAcceptorOptions {
  /** milliseconds for the handshake */
  readonly handshakeTimeoutMs: number;
  /**
   * Whether a client certificate is required. There is no "optional", because a resumed session would not reveal whether
   * one was presented.
   */
  readonly clientCertificate: (generation: TlsGeneration) => 'required' | 'none';
  /** Also sends the CAs, including roots, for joining machines that know only the hash of a root's key. */
  readonly sendCas?: boolean;
  /** The reply to whatever a peer with a revoked certificate sends first. Node can't send the TLS alert for that. */
  readonly revokedReply?: string;
  /** Called for each connection of such a peer. */
  readonly onRevoked?: (peer: PeerIdentity, socket: Socket) => void;
}

interface Waiting {
  /** the handshake's socket, once it has begun */
  socket?: TLSSocket;
  /** Why its certificate is refused, if it is. */
  refusal?: string | undefined;
  /** The socket's original setting, restored after the handshake. */
  readonly allowHalfOpen: boolean;
  readonly resolve: (accepted: TlsAccepted) => void;
  readonly reject: (error: AppError) => void;
}

/**
 * Performs server-side TLS handshakes on accepted sockets. It uses a `tls.Server` that never listens, recreated for
 * each generation of certificates.
 */
export class TlsAcceptor {
  readonly #options: TlsAcceptorOptions;
  readonly #store: TlsStore;
  readonly #log: Logger;
  readonly #waiting = new Map<string, Waiting>();
  #server: { readonly tls: Server; readonly of: TlsGeneration } | undefined;

  constructor(options: TlsAcceptorOptions, dependencies: { readonly store: TlsStore; readonly log: Logger }) {
    this.#options = options;
    this.#store = dependencies.store;
    this.#log = dependencies.log;
  }

  /**
   * Performs the handshake, starting with any data that is still buffered.
   * @throws AppError `denied` with the reason, after closing the socket
   */
  async accept(raw: Socket): Promise<TlsAccepted> {
    const key = peerKey(raw);
    const { allowHalfOpen } = raw;
    // The TLS socket inherits this. Otherwise a peer that disconnects would be awaited until the timeout.
    raw.allowHalfOpen = false;
    try {
      return await new Promise<TlsAccepted>((resolve, reject) => {
        const waiting: Waiting = { allowHalfOpen, resolve, reject };
        this.#waiting.set(key, waiting);
        raw.once('close', () =>
          reject(new AppError('denied', waiting.refusal ?? closedReason(waiting.socket))),
        );
        raw.on('error', () => {});
        this.#current().emit('connection', raw);
      });
    } catch (error) {
      raw.destroy();
      throw error;
    } finally {
      this.#waiting.delete(key);
    }
  }

  #current(): Server {
    const of = this.#store.current;
    if (!of) throw new AppError('denied', 'TLS is not enabled on this agent');
    if (this.#server?.of === of) return this.#server.tls;
    const required = this.#options.clientCertificate(of) === 'required';
    const { caPem, certificatePem } = of.material;
    const tls = createServer({
      ...of.contextOptions,
      ...(this.#options.sendCas ? { cert: certificatePem + caPem } : {}),
      requestCert: required,
      rejectUnauthorized: required,
      handshakeTimeout: this.#options.handshakeTimeoutMs,
    });
    trustIntermediates(tls);
    tls.on('secureConnection', (socket) => this.#secured(socket, { of, required }));
    tls.on('tlsClientError', (error, socket) => this.#failed(error, socket));
    // The only event that shows the socket of a handshake that will fail; the key material is not looked at. Node
    // closes a peer with a bad certificate without telling why, but leaves the reason on this socket.
    tls.on('keylog', (_line, socket) => {
      const waiting = this.#waiting.get(peerKey(socket));
      if (waiting) waiting.socket = socket;
    });
    this.#server = { tls, of };
    return tls;
  }

  #secured(socket: TLSSocket, of: { readonly of: TlsGeneration; readonly required: boolean }): void {
    const waiting = this.#waiting.get(peerKey(socket));
    socket.on('error', () => {});
    const peer = this.#verified(socket, of);
    if (!waiting || peer instanceof AppError) {
      socket.destroy();
      if (peer instanceof AppError) waiting?.reject(peer);
      return;
    }
    waiting.refusal = peer && this.#store.refusal(peer);
    if (peer && waiting.refusal !== undefined) {
      if (peer.forStateOnly) socket.destroy();
      else this.#dismiss(socket, peer);
      return;
    }
    socket.allowHalfOpen = waiting.allowHalfOpen;
    waiting.resolve({ socket, peer, generation: of.of.number });
  }

  /** Closing a socket with unread data would reset it, so the reply waits for the request, which is never parsed. */
  #dismiss(socket: TLSSocket, peer: PeerIdentity): void {
    const { revokedReply, onRevoked, handshakeTimeoutMs } = this.#options;
    onRevoked?.(peer, socket);
    const close = (): void => void socket.destroy();
    if (revokedReply === undefined) close();
    else socket.setTimeout(handshakeTimeoutMs, close).once('data', () => socket.end(revokedReply, close));
  }

  /** Never trusts `socket.authorized` alone: Node sets it for resumed sessions without a certificate. */
  #verified(
    socket: TLSSocket,
    of: { readonly of: TlsGeneration; readonly required: boolean },
  ): PeerIdentity | undefined | AppError {
    if (!of.required) return undefined;
    if (socket.isSessionReused()) return new AppError('denied', 'resumed TLS sessions are not accepted');
    const certificate = peerCertificate(socket);
    if (!certificate || !socket.authorized) return new AppError('denied', 'the peer showed no certificate');
    return peerIdentity(certificate, of.of.material.alias);
  }

  #failed(error: Error, socket: TLSSocket): void {
    const reason = handshakeFailure(error);
    const waiting = this.#waiting.get(peerKey(socket));
    if (waiting) waiting.reject(new AppError('denied', reason, { cause: error }));
    else this.#log.debug('tls handshake failed', { reason });
    socket.destroy();
  }
}

/**
 * Node ignores `allowPartialTrustChain` for servers, so a CA file with only an intermediate would reject everyone. This
 * sets it through Node's internals, and does nothing if they change.
 */
function trustIntermediates(server: Server): void {
  const { _sharedCreds: credentials } = server as unknown as ServerInternals;
  credentials?.context?.setAllowPartialTrustChain?.();
}

interface ServerInternals {
  readonly _sharedCreds?: { readonly context?: { setAllowPartialTrustChain?(): void } };
}

function closedReason(socket: TLSSocket | undefined): string {
  const code = String(socket?.authorizationError ?? '');
  return reasons[code] ?? hungUp;
}

function peerKey(socket: Socket): string {
  return `${socket.remoteAddress}|${socket.remotePort}|${socket.localPort}`;
}

const hungUp = 'the peer closed the connection during the TLS handshake; it may not trust this agent';

const reasons: Readonly<Record<string, string>> = {
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE:
    'the peer showed no certificate; this port asks for one that the cluster CA has signed',
  ERR_SSL_HTTP_REQUEST: 'the peer speaks plain HTTP to a port that speaks TLS',
  ERR_SSL_WRONG_VERSION_NUMBER: 'the peer does not speak TLS',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'the peer speaks only TLS versions older than tls_min_version',
  ERR_SSL_NO_SHARED_CIPHER: 'the peer and this agent have no cipher suite in common',
  ERR_TLS_HANDSHAKE_TIMEOUT: 'the TLS handshake took too long',
  ECONNRESET: hungUp,
  CERT_HAS_EXPIRED: "the peer's certificate has expired",
  CERT_NOT_YET_VALID: "the peer's certificate is not valid yet; compare the clocks",
  CERT_SIGNATURE_FAILURE: "the peer's certificate has a wrong signature",
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: "the peer's certificate was not signed by a CA in ca_file",
  UNABLE_TO_GET_ISSUER_CERT: "the peer's certificate was not signed by a CA in ca_file",
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: "the peer's certificate was not signed by a CA in ca_file",
  SELF_SIGNED_CERT_IN_CHAIN: "the peer's certificate was signed by a CA that is not in ca_file",
  DEPTH_ZERO_SELF_SIGNED_CERT: "the peer's certificate is self-signed and not in ca_file",
  INVALID_PURPOSE: "the peer's certificate may not be used for this (extended key usage)",
  INVALID_CA: "the peer's certificate was signed by one that may not sign (not a CA)",
};

/** Returns a readable explanation of a TLS handshake error. */
export function handshakeFailure(error: Error): string {
  const code = (error as NodeJS.ErrnoException).code ?? '';
  return reasons[code] ?? reasons[error.message] ?? `the TLS handshake failed: ${error.message}`;
}
