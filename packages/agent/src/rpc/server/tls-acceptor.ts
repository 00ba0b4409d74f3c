// SPDX-License-Identifier: MPL-2.0
// TLS on the RPC port: performs the handshake and decides which certificate names may connect.

import type { Socket } from 'node:net';
import { AppError, type Logger } from '#base';
import { hasRole, type PeerIdentity, type TlsAccepted, TlsAcceptor, type TlsStore } from '#pki';

/** The local region and the handshake timeout for accepting TLS connections on the RPC port. */
export interface RpcTlsAcceptorOptions {
  /** This agent's region. */
  readonly region: string;
  readonly handshakeTimeoutMs: number;
}

/** Performs TLS handshakes on the RPC port and checks the role and region in client certificates. */
export class RpcTlsAcceptor {
  readonly store: TlsStore;
  readonly #region: string;
  readonly #acceptor: TlsAcceptor;
  readonly #joiners: TlsAcceptor;

  constructor(
    options: RpcTlsAcceptorOptions,
    dependencies: { readonly store: TlsStore; readonly log: Logger },
  ) {
    this.store = dependencies.store;
    this.#region = options.region;
    this.#acceptor = new TlsAcceptor(
      { handshakeTimeoutMs: options.handshakeTimeoutMs, clientCertificate: () => 'required' },
      dependencies,
    );
    this.#joiners = new TlsAcceptor(
      {
        handshakeTimeoutMs: options.handshakeTimeoutMs,
        clientCertificate: () => 'none',
        sendCas: true,
      },
      dependencies,
    );
  }

  /**
   * Accepts a joining agent, which has no certificate and stays unauthenticated. It is sent all CA certificates.
   * @throws AppError `denied`; the socket is closed then.
   */
  async acceptJoiner(raw: Socket): Promise<TlsAccepted> {
    return await this.#joiners.accept(raw);
  }

  /** @throws AppError `denied`; the socket is closed then. */
  async accept(raw: Socket): Promise<TlsAccepted & { readonly peer: PeerIdentity }> {
    const accepted = await this.#acceptor.accept(raw);
    const { peer } = accepted;
    const refused = peer === undefined ? 'missing certificate information' : this.#refusal(peer);
    if (peer === undefined || refused !== undefined) {
      accepted.socket.destroy();
      throw new AppError('denied', refused ?? 'missing certificate information');
    }
    return { ...accepted, peer };
  }

  /**
   * Returns why a peer is rejected, if it is. This region's clients and any region's servers are accepted by certificate
   * name. Without verify_server_hostname, any certificate from the CA is accepted.
   */
  #refusal(peer: PeerIdentity): string | undefined {
    if (!this.store.current?.rules.verifyServerHostname) return undefined;
    if (hasRole(peer, 'client', this.#region)) return undefined;
    if (peer.roles.some(({ role }) => role === 'server')) return undefined;
    const names = peer.names.join(', ') || 'no names';
    return `invalid role or region for certificate: it has ${names}, and this port serves client.${this.#region}.nomad and servers`;
  }
}
