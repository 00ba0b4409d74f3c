// SPDX-License-Identifier: MPL-2.0
// The joining side of the join channel: TLS without a client certificate. Nothing is sent until the server is verified as
// one of the region's, against the pinned or stored CA.

import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { connect, type DetailedPeerCertificate, type TLSSocket } from 'node:tls';
import { AppError, type Clock } from '#base';
import { trustedCas } from '../files/tls-material.ts';
import { type PeerIdentity, peerIdentity } from '../names/peer-identity.ts';
import { roleName } from '../names/role-name.ts';
import { handshakeFailure } from '../tls/tls-acceptor.ts';
import { nameMismatch, secured } from '../tls/tls-connect.ts';
import { pinnedRoot } from './pinned-chain.ts';

/**
 * How a machine that joins the cluster verifies the server: by the CA key hash in its join token the first time, and by
 * its stored CA afterward.
 */
export type JoinTrust = { readonly pin: string } | { readonly caPem: string };

/** How a joining machine verifies the server. */
interface JoinConnectOptions {
  readonly trust: JoinTrust;
  readonly region: string;
}

/** An established join channel, and the verified server. */
interface JoinConnected {
  readonly socket: TLSSocket;
  readonly server: PeerIdentity;
}

/** Maximum number of issuer certificates read from a server's chain when joining. Further ones are ignored. */
const maxChain = 16;

/**
 * Performs the TLS handshake with which a machine joins the cluster, without a client certificate, and verifies the
 * server.
 * @throws AppError `denied` with the reason, after closing the socket
 */
export async function joinConnect(
  raw: Socket,
  options: JoinConnectOptions,
  dependencies: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<JoinConnected> {
  const { trust, region } = options;
  const nowMs = dependencies.clock.nowMs();
  const socket = connect({
    socket: raw,
    minVersion: 'TLSv1.3',
    servername: roleName({ role: 'server', region }),
    // Names are checked below, on the certificate itself.
    checkServerIdentity: () => undefined,
    // With a pin alone there is no CA yet that OpenSSL could check with: `pinnedRoot` does, before anything is sent.
    ...('caPem' in trust
      ? { ca: caTexts(trust.caPem, nowMs), rejectUnauthorized: true, allowPartialTrustChain: true }
      : { rejectUnauthorized: false }),
  });
  try {
    await secured(socket, dependencies.signal, handshakeClosed);
    return { socket, server: verified(socket, options, nowMs) };
  } catch (error) {
    socket.destroy();
    raw.destroy();
    if (error instanceof AppError) throw error;
    const reason = handshakeFailure(error instanceof Error ? error : new Error(String(error)));
    // With only a pin, the certificate has not been checked yet, so this is a network failure.
    const code = 'pin' in trust ? 'unavailable' : 'denied';
    throw new AppError(code, reason.replace('the peer', 'the server'), { cause: error });
  }
}

const caTexts = (pem: string, nowMs: number): string[] =>
  trustedCas({ file: 'the CA bundle', text: pem }, nowMs).map((each) => each.toString());

function verified(socket: TLSSocket, { trust, region }: JoinConnectOptions, nowMs: number): PeerIdentity {
  const [leaf, ...shown] = chainOf(socket);
  if (!leaf) throw new AppError('denied', 'the server showed no certificate');
  if ('pin' in trust) pinnedRoot(leaf, shown, { pin: trust.pin, nowMs });
  else if (!socket.authorized) throw new AppError('denied', "the server's certificate is not trusted");
  const server = peerIdentity(leaf);
  const wanted = roleName({ role: 'server', region });
  if (!server.names.includes(wanted)) throw new AppError('denied', nameMismatch(server.names, wanted));
  return server;
}

/** Returns the peer's chain, from the leaf to the root. */
function chainOf(socket: TLSSocket): X509Certificate[] {
  const chain: X509Certificate[] = [];
  let at: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
  const seen = new Set<DetailedPeerCertificate>();
  while (at?.raw && !seen.has(at) && chain.length <= maxChain) {
    seen.add(at);
    chain.push(new X509Certificate(at.raw));
    at = at.issuerCertificate;
  }
  return chain;
}

const handshakeClosed = (): AppError =>
  new AppError(
    'unavailable',
    'the other end closed the connection during the TLS handshake; does its server issue certificates (tls.auto)?',
  );
