// SPDX-License-Identifier: MPL-2.0
// The identity of a TLS peer, read from its certificate. It is created only from a certificate whose chain was
// verified.

import { createHash, type KeyObject, type X509Certificate } from 'node:crypto';
import { type CertifiedIdentity, isEtcdPeerUri, parseIdentityUri } from './identity-uri.ts';
import { type Role, type RoleAlias, type RoleName, roleOf } from './role-name.ts';

/** The names, roles and validity in a TLS peer's verified certificate. */
export interface PeerIdentity {
  /** The common name, then the DNS SANs, without duplicates. */
  readonly names: readonly string[];
  readonly roles: readonly RoleName[];
  /** Undefined unless Serai's CA issued it. */
  readonly certified: CertifiedIdentity | undefined;
  /** hex, upper case, without leading zeros: as OpenSSL and Node print it */
  readonly serial: string;
  /** hex SHA-256 of the public key (SPKI) */
  readonly keyId: string;
  readonly issuer: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** An etcd peer certificate. It has no names or roles, and agents reject it. */
  readonly forStateOnly?: true;
}

/**
 * Extracts a TLS peer's names and cluster roles from its verified certificate. `alias` maps names in a custom domain,
 * such as `server.<domain>`, to roles.
 */
export function peerIdentity(certificate: X509Certificate, alias?: RoleAlias): PeerIdentity {
  const uris = altNames(certificate, 'URI');
  const forStateOnly = uris.some(isEtcdPeerUri);
  const names = forStateOnly
    ? []
    : [...new Set([...commonNames(certificate), ...altNames(certificate, 'DNS')])];
  return {
    ...(forStateOnly ? { forStateOnly } : {}),
    names,
    roles: names.flatMap((name) => roleOf(name, alias) ?? []),
    certified: forStateOnly ? undefined : uris.map(parseIdentityUri).find((each) => each !== undefined),
    serial: certificate.serialNumber,
    keyId: keyIdOf(certificate),
    issuer: formatDistinguishedName(certificate.issuer),
    notBeforeMs: certificate.validFromDate.getTime(),
    notAfterMs: certificate.validToDate.getTime(),
  };
}

/** Whether a TLS peer's certificate has a role in a region. */
export function hasRole(peer: PeerIdentity, role: Role, region: string): boolean {
  return peer.roles.some((each) => each.role === role && each.region === region);
}

/** Returns the hex SHA-256 of a certificate's public key. */
export function keyIdOf(certificate: X509Certificate): string {
  return spkiId(certificate.publicKey);
}

/** Hex SHA-256 of a public key. */
export function spkiId(publicKey: KeyObject): string {
  return createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('hex');
}

/** Formats a distinguished name on one line: `CN=a\nO=b` becomes `CN=a, O=b`. */
export const formatDistinguishedName = (name: string | undefined): string =>
  (name ?? '').split('\n').join(', ');

function commonNames(certificate: X509Certificate): string[] {
  return (certificate.subject ?? '').split('\n').flatMap((line) => {
    const match = /^CN=(.+)$/.exec(line);
    return match?.[1] === undefined ? [] : [unescapeName(match[1])];
  });
}

const unescapeName = (text: string): string => text.replaceAll(/\\(.)/g, '$1');

/**
 * Returns a certificate's subject alternative names of one kind, undoing the JSON quoting that Node applies to
 * ambiguous values.
 */
export function altNames(certificate: X509Certificate, kind: 'DNS' | 'IP Address' | 'URI'): string[] {
  return splitAltNames(certificate.subjectAltName ?? '').flatMap((entry) => {
    if (!entry.startsWith(`${kind}:`)) return [];
    const value = entry.slice(kind.length + 1);
    return value.startsWith('"') ? unquote(value) : [value];
  });
}

function unquote(value: string): string[] {
  try {
    const text: unknown = JSON.parse(value);
    return typeof text === 'string' ? [text] : [];
  } catch {
    return [];
  }
}

/** Splits at `, ` outside quotes. */
function splitAltNames(text: string): string[] {
  const entries: string[] = [];
  let start = 0;
  let quoted = false;
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (quoted && char === '\\') at += 1;
    else if (char === '"') quoted = !quoted;
    else if (!quoted && char === ',' && text[at + 1] === ' ') {
      entries.push(text.slice(start, at));
      start = at + 2;
    }
  }
  if (start < text.length) entries.push(text.slice(start));
  return entries;
}
