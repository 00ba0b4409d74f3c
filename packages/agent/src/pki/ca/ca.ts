// SPDX-License-Identifier: MPL-2.0
// The region's CA: a root that signs intermediates, an intermediate that signs leaves. Names come from the identity
// that the caller has established, never from the request.

import { createHash, type KeyObject, X509Certificate } from 'node:crypto';
import { base32nopad } from '@scure/base';
import { AppError, type Clock, dayMs, type Random } from '#base';
import { type CertifiedIdentity, etcdPeerUri, identityUri } from '../names/identity-uri.ts';
import { roleName } from '../names/role-name.ts';
import { type Issuer, newKey, signCertificate } from './signing.ts';

/** The clock and randomness with which the CA signs certificates. */
interface CaDependencies {
  readonly clock: Clock;
  readonly random: Random;
}

/** Lifetime of a root CA certificate in milliseconds: 10 years. */
export const rootLifetimeMs = 3_650 * dayMs;
/** Lifetime of an intermediate CA certificate in milliseconds: 1 year. It is replaced long before it expires. */
const intermediateLifetimeMs = 365 * dayMs;
/** Default lifetime of an agent's certificate in milliseconds: 3 days. */
export const defaultLeafLifetimeMs = 3 * dayMs;
/**
 * Lifetime of a server's etcd peer certificate in milliseconds: 2 years. All servers can be off for that long and still
 * form a cluster again. It is renewed along with the server's other certificate.
 */
export const etcdPeerLifetimeMs = 730 * dayMs;
/** Time in milliseconds by which a certificate's validity is backdated, to tolerate clock skew. */
export const backdateMs = 5 * 60_000;

/** The cluster and region that a CA's subject names. */
interface CaNames {
  readonly clusterId: string;
  readonly region: string;
}

/** Includes the region and a cluster ID prefix, so that errors distinguish two clusters' CAs. */
const caName = (kind: string, { clusterId, region }: CaNames): string =>
  `Serai ${region} ${kind} CA ${clusterId.slice(0, 8)}`;

/** Creates a self-signed root CA with a new key. */
export async function createRoot(names: CaNames, dependencies: CaDependencies): Promise<Issuer> {
  const key = newKey();
  const certificatePem = await signCertificate(
    {
      subject: { commonName: caName('root', names), organization: 'Serai' },
      publicKey: key,
      ...validity(dependencies.clock, rootLifetimeMs),
      ca: {},
    },
    { selfKey: key },
    dependencies,
  );
  return { certificatePem, key };
}

/** Creates an intermediate CA that may sign only leaf certificates and never outlives its root. */
export async function createIntermediate(
  root: Issuer,
  names: CaNames,
  dependencies: CaDependencies,
): Promise<Issuer> {
  const key = newKey();
  const certificatePem = await signCertificate(
    {
      subject: { commonName: caName('signing', names), organization: 'Serai' },
      publicKey: key,
      ...within(root, validity(dependencies.clock, intermediateLifetimeMs)),
      ca: { pathLength: 0 },
    },
    root,
    dependencies,
  );
  return { certificatePem, key };
}

/** Signs a new root CA with the old one, so that peers that know only the old root trust the new one's certificates. */
export async function crossSign(
  newRoot: Pick<Issuer, 'certificatePem'>,
  oldRoot: Issuer,
  dependencies: CaDependencies,
): Promise<string> {
  const certificate = new X509Certificate(newRoot.certificatePem);
  return await signCertificate(
    {
      subject: { sameAs: newRoot.certificatePem },
      publicKey: certificate.publicKey,
      ...within(oldRoot, {
        notBeforeMs: certificate.validFromDate.getTime(),
        notAfterMs: certificate.validToDate.getTime(),
      }),
      ca: {},
    },
    oldRoot,
    dependencies,
  );
}

/** The identity, key and lifetime of a leaf certificate to issue. */
interface LeafRequest {
  readonly identity: CertifiedIdentity;
  readonly publicKey: KeyObject;
  readonly lifetimeMs: number;
  /** Restricts it to etcd peer connections. */
  readonly forStateOnly?: boolean;
  /** The subject's names besides its role name and localhost. */
  readonly dnsNames?: readonly string[];
  readonly ipAddresses?: readonly string[];
}

/** An issued leaf certificate with its chain, serial and validity. */
export interface Leaf {
  /** The leaf followed by the intermediate, as an agent serves them. */
  readonly certificatePem: string;
  readonly serial: string;
  readonly notAfterMs: number;
  readonly issuedMs: number;
}

/** Issues a leaf certificate, which expires no later than its issuer. */
export async function issueLeaf(
  issuer: Issuer,
  request: LeafRequest,
  dependencies: CaDependencies,
): Promise<Leaf> {
  const { identity } = request;
  const name = roleName(identity);
  const times = within(issuer, validity(dependencies.clock, request.lifetimeMs));
  checkTimes(times, dependencies.clock);
  const pem = await signCertificate(
    {
      subject: { commonName: name, organization: 'Serai' },
      publicKey: request.publicKey,
      ...times,
      dnsNames: [...new Set([name, 'localhost', ...(request.dnsNames ?? [])])],
      ipAddresses:
        identity.role === 'cli' ? [] : [...new Set(['127.0.0.1', '::1', ...(request.ipAddresses ?? [])])],
      uris: [request.forStateOnly ? etcdPeerUri(identity) : identityUri(identity)],
    },
    issuer,
    dependencies,
  );
  const selfSigned = new X509Certificate(issuer.certificatePem);
  const isRoot = selfSigned.checkIssued(selfSigned);
  return {
    certificatePem: isRoot ? pem : pem + issuer.certificatePem,
    serial: new X509Certificate(pem).serialNumber,
    notAfterMs: times.notAfterMs,
    issuedMs: dependencies.clock.nowMs(),
  };
}

interface Validity {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

function validity(clock: Clock, lifetimeMs: number): Validity {
  const nowMs = clock.nowMs();
  return { notBeforeMs: nowMs - backdateMs, notAfterMs: nowMs + lifetimeMs };
}

/** Limits a validity period to the issuer's, since OpenSSL checks every certificate of a chain. */
function within(issuer: Issuer, wanted: Validity): Validity {
  const { validFromDate, validToDate } = new X509Certificate(issuer.certificatePem);
  return {
    notBeforeMs: Math.max(wanted.notBeforeMs, validFromDate.getTime()),
    notAfterMs: Math.min(wanted.notAfterMs, validToDate.getTime()),
  };
}

/** Rejects a certificate that would not be valid now, because the issuer is not or the clock is wrong. */
function checkTimes({ notBeforeMs, notAfterMs }: Validity, clock: Clock): void {
  const nowMs = clock.nowMs();
  if (notBeforeMs <= nowMs && nowMs < notAfterMs) return;
  const [now, from, to] = [nowMs, notBeforeMs, notAfterMs].map((ms) => new Date(ms).toISOString());
  throw new AppError(
    'unavailable',
    `no certificate can be made: this machine's clock says ${now}, and the CA is valid from ${from} to ${to}; compare the clocks`,
  );
}

/**
 * Returns the root CA's pin for join tokens: the SHA-256 of its public key in base32 (RFC 4648, lowercase, unpadded).
 */
export function rootPin(certificatePem: string): string {
  const spki = new X509Certificate(certificatePem).publicKey.export({ type: 'spki', format: 'der' });
  return base32(createHash('sha256').update(spki).digest());
}

/** RFC 4648 base32 in lower case without padding. */
export const base32 = (bytes: Uint8Array): string => base32nopad.encode(bytes).toLowerCase();
