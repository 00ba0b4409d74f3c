// SPDX-License-Identifier: MPL-2.0
// The client's side of a handshake.

import type { Socket } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { AppError } from '#base';
import { hasRole, type PeerIdentity, peerIdentity } from '../names/peer-identity.ts';
import { type RoleName, roleName } from '../names/role-name.ts';
import { peerCertificate } from './peer-certificate.ts';
import { handshakeFailure } from './tls-acceptor.ts';
import type { TlsGeneration, TlsStore } from './tls-store.ts';

/** An outgoing TLS connection after its handshake, with the verified peer. */
export interface TlsConnected {
  readonly socket: TLSSocket;
  readonly peer: PeerIdentity;
  readonly generation: number;
}

/**
 * Performs a client-side TLS handshake on an open socket. The chain is always verified, and the name if the settings
 * require it.
 * @throws AppError `denied` with the reason, after closing the socket
 */
export async function tlsConnect(
  raw: Socket,
  expect: RoleName,
  dependencies: { readonly store: TlsStore; readonly signal?: AbortSignal },
): Promise<TlsConnected> {
  const { store, signal } = dependencies;
  const generation = store.current;
  if (!generation) throw new AppError('denied', 'TLS is not enabled on this agent');
  // A name, never an address: the peer's role is what is verified.
  const socket = connect({
    socket: raw,
    secureContext: generation.context,
    servername: roleName(expect),
    // Not called for resumed sessions, so names are checked below, on the certificate itself.
    checkServerIdentity: () => undefined,
    rejectUnauthorized: true,
  });
  try {
    await secured(socket, signal, handshakeClosed);
    const peer = verified(socket, { generation, expect, store });
    return { socket, peer, generation: generation.number };
  } catch (error) {
    socket.destroy();
    raw.destroy();
    throw error instanceof AppError ? error : new AppError('denied', reasonOf(error), { cause: error });
  }
}

const reasonOf = (error: unknown): string =>
  handshakeFailure(error instanceof Error ? error : new Error(String(error)));

/** Waits for a TLS handshake. `closed` creates the error for a peer that closes the connection instead. */
export function secured(
  socket: TLSSocket,
  signal: AbortSignal | undefined,
  closed: () => AppError,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal?.reason);
    const onClose = (): void => reject(closed());
    signal?.addEventListener('abort', onAbort, { once: true });
    socket.once('close', onClose);
    socket.once('error', reject);
    socket.once('secureConnect', () => {
      signal?.removeEventListener('abort', onAbort);
      socket.removeListener('error', reject);
      socket.removeListener('close', onClose);
      // Avoid an unhandled error until the caller adds its listener.
      socket.on('error', () => {});
      resolve();
    });
  });
}

function verified(
  socket: TLSSocket,
  of: { readonly generation: TlsGeneration; readonly expect: RoleName; readonly store: TlsStore },
): PeerIdentity {
  const certificate = peerCertificate(socket);
  if (!certificate || !socket.authorized) throw new AppError('denied', 'the server showed no certificate');
  const peer = peerIdentity(certificate, of.generation.material.alias);
  const refusal = of.store.refusal(peer);
  if (refusal !== undefined) throw new AppError('denied', refusal);
  if (of.generation.rules.verifyServerHostname) {
    if (!hasRole(peer, of.expect.role, of.expect.region))
      throw new AppError('denied', nameMismatch(peer.names, roleName(of.expect)));
  }
  return peer;
}

/** Formats a certificate name mismatch like Go's x509 package, whose wording scripts and users search for. */
export function nameMismatch(names: readonly string[], wanted: string): string {
  const has = names.length === 0 ? 'no names' : names.join(', ');
  return `x509: certificate is valid for ${has}, not ${wanted}`;
}

const handshakeClosed = (): AppError =>
  new AppError('denied', 'the other end closed the connection during the TLS handshake');
