// SPDX-License-Identifier: MPL-2.0
// Issues leaf certificates.

import type { KeyObject } from 'node:crypto';
import type { IssuedCertificate, Static } from '@serai/api';
import { AppError } from '#base';
import { type Issuer, issueLeaf, keyIdOf, type Role, readCertificates, roleName } from '#pki';
import {
  activeCa,
  type CaRow,
  checkCertSubject,
  clusterMetadata,
  recordCertificate,
  type StateSnapshot,
  type Tx,
  trustedRoots,
} from '#state';
import { grantedAltNames, type SubjectAltNames } from './alt-names.ts';
import type { CaKeyStore } from './ca-key-store.ts';
import type { PkiDependencies, PkiOptions, PkiServerIdentity } from './options.ts';
import { crossSignedPems, trustBundle } from './trust-bundle.ts';

/**
 * A certificate that the built-in CA just issued, with its serial number and the cluster's trusted CAs and revocations.
 */
export type Issued = Static<typeof IssuedCertificate>;

/** A request to issue a leaf certificate to an agent or the CLI. */
interface LeafCertificateRequest {
  readonly role: Role;
  readonly holder: string;
  readonly publicKey: KeyObject;
  readonly names: SubjectAltNames;
  readonly remoteAddress: string;
  /** Defaults to the configured lifetime. */
  readonly lifetimeMs?: number;
  readonly node?: { readonly name: string; readonly pool: string; readonly Issuers?: readonly string[] };
  /** Runs first in the operation that records the certificate. If it throws, nothing is issued. */
  readonly before?: (tx: Tx) => void;
}

/** A request for a certificate that this server issues to itself without recording it. */
interface SelfIssueRequest {
  readonly publicKey: KeyObject;
  readonly names: SubjectAltNames;
  readonly lifetimeMs: number;
  readonly forStateOnly?: boolean;
}

/** Signs leaf certificates with the active signing CA and records them in the state. */
export class CertificateIssuer {
  readonly #options: PkiOptions;
  readonly #server: PkiServerIdentity;
  readonly #dependencies: PkiDependencies;
  readonly #keyStore: CaKeyStore;

  constructor(
    options: PkiOptions,
    place: PkiServerIdentity,
    parts: { keyStore: CaKeyStore; dependencies: PkiDependencies },
  ) {
    this.#options = options;
    this.#server = place;
    this.#dependencies = parts.dependencies;
    this.#keyStore = parts.keyStore;
  }

  /** Issues and records a certificate. @throws AppError `denied` if its subject is revoked */
  async issue(order: LeafCertificateRequest): Promise<{ readonly issued: Issued; readonly index: number }> {
    const { store, writes, clock, random, metrics } = this.#dependencies;
    const startMs = clock.monotonicMs();
    const snapshot = store.snapshot();
    checkCertSubject(snapshot, order.role, order.holder);
    const { region } = this.#server;
    const names = grantedAltNames(snapshot, {
      holderId: `${order.role}/${order.holder}`,
      nowMs: clock.nowMs(),
      wanted: order.names,
      remoteAddress: order.remoteAddress,
    });
    const signing = signingOf(snapshot);
    const clusterId = clusterMetadata(snapshot)?.ClusterID ?? '';
    const leaf = await issueLeaf(
      this.#keyStore.open(signing),
      {
        identity: { clusterId, region, role: order.role, holder: order.holder },
        publicKey: order.publicKey,
        lifetimeMs: order.lifetimeMs ?? this.#options.leafLifetimeMs,
        ...names,
      },
      { clock, random },
    );
    const certificate = {
      Serial: leaf.serial,
      Role: order.role,
      Region: region,
      Holder: order.holder,
      Name: roleName({ role: order.role, region }),
      KeyID: keyIdOfLeaf(leaf.certificatePem),
      RootID: signing.RootID,
      Issued: new Date(leaf.issuedMs).toISOString(),
      NotAfter: new Date(leaf.notAfterMs).toISOString(),
    };
    const { index, result } = await writes.write('issue certificate', (tx) => {
      order.before?.(tx);
      // The root changed meanwhile, so the certificate would not match the returned bundle.
      if (activeCa(tx, 'root')?.ID !== signing.RootID) throw unavailable();
      recordCertificate(tx, { certificate, node: order.node, ...names });
      const { leafLifetimeMs } = this.#options;
      return {
        crossSignedPem: crossSignedPems(trustedRoots(tx)),
        bundle: trustBundle(tx, { leafLifetimeMs, nowMs: clock.nowMs() }),
      };
    });
    metrics.incr('nomad.pki.issued', 1, { role: order.role });
    metrics.sample('nomad.pki.issue', clock.monotonicMs() - startMs);
    return {
      issued: {
        CertificatePEM: leaf.certificatePem + result.crossSignedPem,
        Serial: leaf.serial,
        Bundle: result.bundle,
      },
      index,
    };
  }

  /**
   * Issues an unrecorded certificate to this server, for use before it can write or reach the leader.
   * @throws AppError `denied` if this server is revoked
   */
  async issueOwn(order: SelfIssueRequest): Promise<string> {
    const { store, clock, random } = this.#dependencies;
    const { region, serverId } = this.#server;
    const snapshot = store.snapshot();
    checkCertSubject(snapshot, 'server', serverId);
    const clusterId = clusterMetadata(snapshot)?.ClusterID ?? '';
    const { names, ...request } = order;
    const leaf = await issueLeaf(
      this.#longestLived(snapshot),
      { identity: { clusterId, region, role: 'server', holder: serverId }, ...request, ...names },
      { clock, random },
    );
    return leaf.certificatePem + crossSignedPems(trustedRoots(snapshot));
  }

  /** No leaf outlives its issuer, and a signing CA may have expired while all servers were off. */
  #longestLived(snapshot: StateSnapshot): Issuer {
    const root = activeCa(snapshot, 'root');
    return this.#keyStore.open(root && root.SealedKey !== '' ? root : signingOf(snapshot));
  }
}

function signingOf(snapshot: StateSnapshot): CaRow {
  const signing = activeCa(snapshot, 'signing');
  if (!signing) throw unavailable();
  return signing;
}

const unavailable = (): AppError =>
  new AppError('unavailable', 'the CA of this cluster is being rotated: try again');

function keyIdOfLeaf(pem: string): string {
  const [leaf] = readCertificates(pem, 'the new certificate');
  if (!leaf) throw new AppError('internal', 'no certificate was issued');
  return keyIdOf(leaf);
}
