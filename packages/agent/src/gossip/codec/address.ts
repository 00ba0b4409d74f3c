// SPDX-License-Identifier: MPL-2.0
// Converts IP addresses between their wire form (4 or 16 bytes) and a canonical string that can be compared.

import { isIPv4, isIPv6 } from 'node:net';
import { PacketError } from './packet-error.ts';

export interface Address {
  /** IP address in normal form */
  readonly host: string;
  readonly port: number;
}

const mappedPrefix = Buffer.from('00000000000000000000ffff', 'hex');

export function ipText(bytes: Uint8Array): string {
  if (bytes.length === 4) return bytes.join('.');
  if (bytes.length !== 16) throw new PacketError('content', `an address has ${bytes.length} bytes`);
  if (mappedPrefix.equals(bytes.subarray(0, 12))) return bytes.subarray(12).join('.');
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, 16);
  const groups = Array.from({ length: 8 }, (_, i) => view.readUInt16BE(i * 2).toString(16));
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1);
}

/** Converts an IP address to its 4-byte or 16-byte wire form. @throws PacketError if it is not an IP address */
export function ipBytes(text: string): Buffer {
  if (isIPv4(text)) return Buffer.from(text.split('.').map(Number));
  if (!isIPv6(text)) throw new PacketError('content', `${JSON.stringify(text)} is no IP address`);
  const bare = text.split('%')[0] ?? '';
  const normal = new URL(`http://[${bare}]`).hostname.slice(1, -1);
  const [head = '', tail] = normal.split('::');
  const left = head === '' ? [] : head.split(':');
  const right = tail === undefined || tail === '' ? [] : tail.split(':');
  const groups = [...left, ...Array(8 - left.length - right.length).fill('0'), ...right];
  const bytes = Buffer.alloc(16);
  for (const [i, group] of groups.entries()) bytes.writeUInt16BE(Number.parseInt(group, 16), i * 2);
  return mappedPrefix.equals(bytes.subarray(0, 12)) ? bytes.subarray(12) : bytes;
}

/** Returns the canonical string of an IP address, for comparisons. */
export function normalIp(text: string): string {
  return ipText(ipBytes(text));
}

export function sameAddress(a: Address, b: Address): boolean {
  return a.port === b.port && a.host === b.host;
}
