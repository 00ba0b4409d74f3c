// SPDX-License-Identifier: MPL-2.0
// Settings and dependencies of the built-in CA.

import type { IssuedCertificate, Static } from '@serai/api';
import type { Clock, Logger, Metrics, Random } from '#base';
import type { TlsRules, TlsStore } from '#pki';
import type { Sealer } from '#secrets';
import type { StateStore, WriteLoop } from '#state';
import type { CaSigner } from '#vault';

/** Settings of the built-in CA. */
export interface PkiOptions {
  /** `<data_dir>/server/pki`, which holds this server's own certificate. */
  readonly directory: string;
  /** Lifetime of new leaf certificates, in milliseconds. */
  readonly leafLifetimeMs: number;
  /** The TLS settings for this server's own certificate. Undefined if it uses certificate files instead. */
  readonly rules: TlsRules | undefined;
  /** Names in this server's certificate, in addition to its role name and localhost. */
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  /** Path of the Vault PKI engine that signs the region's CA. By default its own root does. */
  readonly vaultPath?: string;
}

/** Identifies the server on which the built-in CA runs. */
export interface PkiServerIdentity {
  readonly region: string;
  readonly serverId: string;
  /** The agent's name. */
  readonly name: string;
}

/** A server's request to the leader to renew its own certificate. */
export interface ServerRenewalRequest {
  readonly RequestPEM: string;
  readonly DNSNames: string[];
  readonly IPAddresses: string[];
}

/**
 * The services that a server's built-in certificate authority needs to issue and rotate the agents' TLS certificates.
 */
export interface PkiDependencies {
  readonly store: StateStore;
  readonly writes: WriteLoop;
  /** Encrypts the CA's keys. */
  readonly sealer: Sealer;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly tls: TlsStore | undefined;
  /** An external signer for the region's CA. By default its own root signs. */
  readonly signer?: CaSigner;
  /** Access to the leader, which issues all recorded certificates. Undefined for a single server. */
  readonly leader?: {
    readonly isSelf: () => boolean;
    /** Whether the servers run a managed etcd, for which each needs a peer certificate. */
    readonly statePeers: boolean;
    /** Renews this server's certificate on the leader, authenticating with the current one. */
    readonly renew: (request: ServerRenewalRequest) => Promise<Static<typeof IssuedCertificate>>;
  };
}
