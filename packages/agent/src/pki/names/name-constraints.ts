// SPDX-License-Identifier: MPL-2.0
// Reads a CA's DNS name constraints (RFC 5280 4.2.1.10) for display. OpenSSL enforces them.

import type { X509Certificate } from 'node:crypto';

/** DER of the object identifier 2.5.29.30. */
const oid = Buffer.from('0603551d1e', 'hex');
/** [2] IMPLICIT IA5String inside a GeneralSubtree. */
const dnsTag = 0x82;

/** Returns the DNS domains that a CA may sign for, or an empty list if it has no readable name constraints. */
export function permittedDnsNames(certificate: X509Certificate): string[] {
  const { raw } = certificate;
  const at = raw.indexOf(oid);
  if (at < 0) return [];
  let rest: Buffer = raw.subarray(at + oid.length);
  // critical BOOLEAN, then the OCTET STRING that holds the sequence.
  if (rest[0] === 0x01) rest = rest.subarray(3);
  const permitted = read(read(read(rest, 0x04)?.content, 0x30)?.content, 0xa0);
  const names: string[] = [];
  for (let left = permitted?.content; left && left.length > 0; ) {
    const subtree = read(left, 0x30);
    if (!subtree) break;
    const name = read(subtree.content, dnsTag);
    if (name) names.push(name.content.toString('ascii'));
    left = subtree.rest;
  }
  return names;
}

/** One DER value of the wanted tag, lengths up to 65,535. */
function read(bytes: Buffer | undefined, tag: number): { content: Buffer; rest: Buffer } | undefined {
  if (bytes?.[0] !== tag) return undefined;
  const first = bytes[1] ?? 0;
  const long = first & 0x80 ? first & 0x7f : 0;
  if (long > 2) return undefined;
  const length = long === 0 ? first : bytes.subarray(2, 2 + long).reduce((sum, byte) => sum * 256 + byte, 0);
  const start = 2 + long;
  if (bytes.length < start + length) return undefined;
  return { content: bytes.subarray(start, start + length), rest: bytes.subarray(start + length) };
}
