// SPDX-License-Identifier: MPL-2.0
// Issues the ingress's local certificates, and checks those that come from elsewhere.

import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { IngressKeyPair } from '@serai/api';
import { AppError, type Clock, dayMs, type Random } from '#base';
import { backdateMs, keyPem, newKey, rootLifetimeMs, signCertificate } from '#pki';

/** Lifetime in milliseconds of a certificate from the ingress's local CA: 90 days. */
const localLifetimeMs = 90 * dayMs;
/** Maximum size in characters of an ingress certificate chain or key. A larger one is rejected. */
const maxChainLength = 32 * 1024;

type Pems = Pick<IngressKeyPair, 'CertificatePEM' | 'KeyPEM'>;

interface Tools {
  readonly clock: Clock;
  readonly random: Random;
}

/** Creates the ingress's local CA. It is separate from the agents' CA, so that trusting it grants nothing else. */
export async function createIngressAuthority(region: string, tools: Tools): Promise<Pems> {
  const key = newKey();
  const nowMs = tools.clock.nowMs();
  const commonName = `Serai ${region.slice(0, 32)} ingress CA ${tools.random.uuid().slice(0, 8)}`;
  const validity = { notBeforeMs: nowMs - backdateMs, notAfterMs: nowMs + rootLifetimeMs };
  const template = {
    subject: { commonName, organization: 'Serai' },
    publicKey: key,
    ...validity,
    ca: { pathLength: 0 },
  };
  return {
    CertificatePEM: await signCertificate(template, { selfKey: key }, tools),
    KeyPEM: keyPem(key).reveal(),
  };
}

/** Issues a certificate for one host name from the ingress's local CA. */
export async function issueLocalCertificate(host: string, authority: Pems, tools: Tools): Promise<Pems> {
  const key = newKey();
  const nowMs = tools.clock.nowMs();
  const validity = { notBeforeMs: nowMs - backdateMs, notAfterMs: nowMs + localLifetimeMs };
  const template = {
    subject: { commonName: host.slice(0, 64) },
    publicKey: key,
    ...validity,
    dnsNames: [host],
  };
  const issuer = { certificatePem: authority.CertificatePEM, key: createPrivateKey(authority.KeyPEM) };
  return { CertificatePEM: await signCertificate(template, issuer, tools), KeyPEM: keyPem(key).reveal() };
}

/**
 * Returns the certificates that answer pending ACME challenges in a TLS handshake (RFC 8737).
 * @param challenges key authorizations by `<host>/<token>`
 */
export function acmeTlsCertificates(
  challenges: Readonly<Record<string, string>>,
  tools: Tools,
): Promise<IngressKeyPair[]> {
  const pairs = Object.entries(challenges).map(async ([path, keyAuthorization]) => {
    const key = newKey();
    const nowMs = tools.clock.nowMs();
    const Names = path.split('/', 1);
    const template = {
      subject: { commonName: 'ACME challenge' },
      publicKey: key,
      dnsNames: Names,
      notBeforeMs: nowMs - backdateMs,
      notAfterMs: nowMs + dayMs,
      acmeIdentifier: createHash('sha256').update(keyAuthorization).digest(),
    };
    const CertificatePEM = await signCertificate(template, { selfKey: key }, tools);
    return { Names, CertificatePEM, KeyPEM: keyPem(key).reveal() };
  });
  return Promise.all(pairs);
}

/** The names, serial number and validity of an ingress certificate. */
interface IngressCertificateFacts {
  readonly Names: readonly string[];
  readonly Serial: string;
  readonly NotBeforeMs: number;
  readonly NotAfterMs: number;
}

/** Checks that the ingress can serve a certificate chain with its key now. @throws AppError `invalid` with the fix */
export function inspectIngressCertificate(
  { CertificatePEM: cert, KeyPEM: key }: Pems,
  nowMs: number,
): IngressCertificateFacts {
  const reject = (why: string): AppError => new AppError('invalid', `the certificate can't be used: ${why}`);
  if (Math.max(cert.length, key.length) > maxChainLength)
    throw reject(`it or its key exceeds ${maxChainLength} bytes`);
  if (cert.includes('PRIVATE KEY'))
    throw reject('its file contains a private key; move that to the key file');
  let leaf: X509Certificate;
  try {
    leaf = new X509Certificate(cert);
    if (!leaf.checkPrivateKey(createPrivateKey(key)))
      throw new Error('the key belongs to another certificate');
    createSecureContext({ cert, key });
  } catch (error) {
    throw reject(
      `${AppError.from(error).message}; pass a PEM chain with the server's certificate first, and its unencrypted PEM key`,
    );
  }
  const Names = (leaf.subjectAltName ?? '')
    .split(', ')
    .flatMap((name) => /^DNS:([\w*.-]+)$/.exec(name)?.[1]?.toLowerCase() ?? []);
  const NotBeforeMs = leaf.validFromDate.getTime();
  const NotAfterMs = leaf.validToDate.getTime();
  if (Names.length === 0) throw reject('it has no DNS name among its subject alternative names');
  if (NotAfterMs <= nowMs || NotBeforeMs > nowMs + backdateMs)
    throw reject(`it is valid from ${leaf.validFromDate.toISOString()} to ${leaf.validToDate.toISOString()}`);
  return { Names, Serial: leaf.serialNumber, NotBeforeMs, NotAfterMs };
}
