// SPDX-License-Identifier: MPL-2.0
// The one place from which every listener and every outgoing connection takes certificate, CA and rules. A reload
// replaces all of it at once; what was opened before is drained.

import { constants } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { Clock, Logger } from '#base';
import type { TlsMaterial } from '../files/tls-material.ts';
import type { PeerIdentity } from '../names/peer-identity.ts';
import { type TlsPolicy, type TlsPolicyOptions, tlsPolicy } from './tls-policy.ts';
import { TlsSessions } from './tls-sessions.ts';

export interface TlsRules {
  /** `both`: rpc_upgrade_mode, plain connections are taken as well; what goes out is TLS */
  readonly rpc: 'off' | 'both' | 'required';
  /** HTTPS on the HTTP port */
  readonly http: boolean;
  /** outgoing RPC checks `server.<region>.nomad`, incoming RPC the role of the peer */
  readonly verifyServerHostname: boolean;
  /** HTTPS demands a client certificate of the CA */
  readonly verifyHttpsClient: boolean;
  readonly policy: Pick<TlsPolicyOptions, 'minVersion' | 'cipherSuites'>;
}

export interface TlsSetup {
  readonly material: TlsMaterial;
  readonly rules: TlsRules;
}

/** One version of the agent's TLS configuration, which OpenSSL has accepted. */
export interface TlsGeneration extends TlsSetup {
  /** counts replacements, from 1 */
  readonly number: number;
  /** everything of a SecureContext, for servers that make their own */
  readonly contextOptions: SecureContextOptions;
  readonly context: SecureContext;
}

/** A revocation check: returns why a peer with a valid chain must be denied, or undefined if it is allowed. */
export type Revoked = (peer: PeerIdentity) => string | undefined;

export interface TlsStoreDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  /** There will be a certificate: before it is there, RPC takes nobody, rather than everybody without TLS. */
  readonly awaited?: boolean;
}

export class TlsStore {
  readonly sessions: TlsSessions;
  #number = 1;
  #current: TlsGeneration | undefined;
  #revoked: Revoked = () => undefined;
  readonly #awaited: boolean;
  readonly #listeners = new Set<() => void>();

  /** @throws AppError `invalid` for a setup that can't be used. */
  constructor(setup: TlsSetup | undefined, dependencies: TlsStoreDependencies) {
    this.#current = setup && prepare(setup, this.#number);
    this.sessions = new TlsSessions(dependencies);
    this.#awaited = dependencies.awaited ?? false;
  }

  /** undefined: TLS is off */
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

  /** Called after each replacement. Returns how to stop it. */
  onReplace(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Why this peer must not be connected; undefined: it may. */
  refusal(peer: PeerIdentity): string | undefined {
    return peer.forStateOnly ? 'the certificate is for etcd only' : this.#revoked(peer);
  }

  /** Sets the revocations and closes what is open of the identities in them. Returns how many were closed. */
  setRevoked(revoked: Revoked): number {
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
    // A CA file may hold only the intermediate that signed: as Go, that is trust enough.
    allowPartialTrustChain: true,
    // No session outlives its handshake: a resumed one would not show its certificate again (it could have been
    // revoked meanwhile), and Node calls resumed sessions authorized that never had one.
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
  };
  return { ...setup, number, contextOptions, context: createSecureContext(contextOptions) };
}
