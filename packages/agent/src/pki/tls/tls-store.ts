// SPDX-License-Identifier: MPL-2.0
// The single source of the certificate, CAs and rules for all listeners and outgoing connections. A reload replaces them
// together, and existing connections are drained.

import { constants } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { Clock, Logger } from '#base';
import type { TlsMaterial } from '../files/tls-material.ts';
import type { PeerIdentity } from '../names/peer-identity.ts';
import { type TlsPolicy, type TlsPolicyOptions, tlsPolicy } from './tls-policy.ts';
import { TlsSessions } from './tls-sessions.ts';

/** Which of an agent's ports use TLS, and what they verify. */
export interface TlsRules {
  /** `both` is rpc_upgrade_mode: plaintext is also accepted, and outgoing connections use TLS. */
  readonly rpc: 'off' | 'both' | 'required';
  /** HTTPS on the HTTP port */
  readonly http: boolean;
  /** outgoing RPC checks `server.<region>.nomad`, incoming RPC the role of the peer */
  readonly verifyServerHostname: boolean;
  /** HTTPS requires a client certificate from the CA. */
  readonly verifyHttpsClient: boolean;
  readonly policy: Pick<TlsPolicyOptions, 'minVersion' | 'cipherSuites'>;
}

/** An agent's CAs, certificate and key, together with the settings for which ports use TLS and what they verify. */
export interface TlsSetup {
  readonly material: TlsMaterial;
  readonly rules: TlsRules;
}

/**
 * A numbered version of an agent's certificates and TLS settings that OpenSSL has accepted. Each replacement creates a
 * new one.
 */
export interface TlsGeneration extends TlsSetup {
  /** counts replacements, from 1 */
  readonly number: number;
  /** everything of a SecureContext, for servers that make their own */
  readonly contextOptions: SecureContextOptions;
  readonly context: SecureContext;
}

/** A revocation check: returns why a peer with a valid chain must be denied, or undefined if it is allowed. */
export type RevocationCheck = (peer: PeerIdentity) => string | undefined;

/** The services that a `TlsStore` uses. */
interface TlsStoreDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  /** A certificate is pending. Until it arrives, RPC rejects everyone instead of accepting plaintext. */
  readonly awaited?: boolean;
}

/** An agent's current TLS setup and revocations, shared by all its listeners and outgoing connections. */
export class TlsStore {
  readonly sessions: TlsSessions;
  #number = 1;
  #current: TlsGeneration | undefined;
  #revoked: RevocationCheck = () => undefined;
  readonly #awaited: boolean;
  readonly #listeners = new Set<() => void>();

  /** @throws AppError `invalid` for a setup that can't be used. */
  constructor(setup: TlsSetup | undefined, dependencies: TlsStoreDependencies) {
    this.#current = setup && prepare(setup, this.#number);
    this.sessions = new TlsSessions(dependencies);
    this.#awaited = dependencies.awaited ?? false;
  }

  /** The current setup, or undefined if TLS is off. */
  get current(): TlsGeneration | undefined {
    return this.#current;
  }

  /** Grows with each replacement, also when TLS is off. */
  get generation(): number {
    return this.#number;
  }

  get rpc(): TlsRules['rpc'] {
    return this.#current?.rules.rpc ?? (this.#awaited ? 'required' : 'off');
  }

  get http(): boolean {
    return this.#current?.rules.http ?? false;
  }

  /**
   * New connections use the new setup from now on; those of the old one are drained.
   * @throws AppError `invalid`, and nothing has changed.
   */
  replace(setup: TlsSetup | undefined): void {
    const next = setup && prepare(setup, this.#number + 1);
    this.#number += 1;
    this.#current = next;
    for (const listener of this.#listeners) listener();
    this.sessions.retireBefore(this.#number);
  }

  /** Registers a listener for replacements, and returns the function that removes it. */
  onReplace(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Returns why a peer must be denied, or undefined if it is allowed. */
  refusal(peer: PeerIdentity): string | undefined {
    return peer.forStateOnly ? 'the certificate is for etcd only' : this.#revoked(peer);
  }

  /** Sets the revocations, closes the affected connections and returns their number. */
  setRevoked(revoked: RevocationCheck): number {
    this.#revoked = revoked;
    return this.sessions.sweep(revoked);
  }
}

/** Throws when OpenSSL refuses, so that a bad setup is never half in use. */
function prepare(setup: TlsSetup, number: number): TlsGeneration {
  const { material, rules } = setup;
  const policy: TlsPolicy = tlsPolicy({ ...rules.policy, keyType: material.keyType });
  const contextOptions: SecureContextOptions = {
    ca: material.caPem,
    cert: material.certificatePem,
    key: material.keyPem.reveal(),
    minVersion: policy.minVersion,
    ciphers: policy.ciphers,
    honorCipherOrder: true,
    // As in Go, a CA file may contain only the issuing intermediate.
    allowPartialTrustChain: true,
    // No session outlives its handshake: a resumed one would not show its certificate again (it could have been
    // revoked meanwhile), and Node calls resumed sessions authorized that never had one.
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
  };
  return { ...setup, number, contextOptions, context: createSecureContext(contextOptions) };
}
