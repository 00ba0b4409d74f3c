// SPDX-License-Identifier: MPL-2.0
// Converts IP addresses between their wire form (4 or 16 bytes) and a canonical string that can be compared.

import { formatIp, parseIp, unmapIp } from '#base';
import { PacketError } from './packet-error.ts';

/** The IP address and port of a gossip member. */
export interface Address {
  /** IP address in normal form */
  readonly host: string;
  readonly port: number;
}

/** Converts an IP address from its wire form to its canonical string. @throws PacketError for an invalid length */
export function ipFromBytes(bytes: Uint8Array): string {
  if (bytes.length !== 4 && bytes.length !== 16)
    throw new PacketError('content', `an address has ${bytes.length} bytes`);
  return formatIp(unmapIp(bytes));
}

/** Converts an IP address to its 4-byte or 16-byte wire form. @throws PacketError if it is not an IP address */
export function ipBytes(text: string): Buffer {
  const bytes = parseIp(text);
  if (!bytes) throw new PacketError('content', `${JSON.stringify(text)} is no IP address`);
  return Buffer.from(unmapIp(bytes));
}

/** Returns the canonical string of an IP address, for comparisons. */
export function canonicalIp(text: string): string {
  return ipFromBytes(ipBytes(text));
}

/** Whether two gossip addresses have the same IP address and port. */
export function sameAddress(a: Address, b: Address): boolean {
  return a.port === b.port && a.host === b.host;
}
