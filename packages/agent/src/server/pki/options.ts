// SPDX-License-Identifier: MPL-2.0
// What the built-in CA needs beside the state.

import type { IssuedCertificate, Static } from '@serai/api';
import type { Clock, Logger, Metrics, Random } from '#base';
import type { TlsRules, TlsStore } from '#pki';
import type { Sealer } from '#secrets';
import type { StateStore, WriteLoop } from '#state';
import type { CaSigner } from '#vault';

export interface PkiOptions {
  /** `<data_dir>/server/pki`: this server's own certificate */
  readonly directory: string;
  /** of new leaves */
  readonly leafLifetimeMs: number;
  /** how this server uses its own certificate; undefined: it has one from files, and the CA serves others only */
  readonly rules: TlsRules | undefined;
  /** in this server's certificate, beside its role name and localhost */
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  /** path of Vault's PKI engine that signs the region's CA; left out: its own root does */
  readonly vaultPath?: string;
}

/** Of the server around it. */
export interface PkiPlace {
  readonly region: string;
  readonly serverId: string;
  /** of the agent */
  readonly name: string;
}

export interface OwnRequest {
  readonly RequestPEM: string;
  readonly DNSNames: string[];
  readonly IPAddresses: string[];
}

export interface PkiDependencies {
  readonly store: StateStore;
  readonly writes: WriteLoop;
  /** for the keys of the CA */
  readonly sealer: Sealer;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly tls: TlsStore | undefined;
  /** signs the region's CA; left out: its own root does */
  readonly signer?: CaSigner;
  /** Where others write too: whether this server signs and writes down what it signed, and who does it otherwise. */
  readonly leader?: {
    readonly isSelf: () => boolean;
    /** Servers share an etcd of their own: each needs a certificate for the others. */
    readonly statePeers: boolean;
    /** over this server's certificate in use */
    readonly renew: (request: OwnRequest) => Promise<Static<typeof IssuedCertificate>>;
  };
}
