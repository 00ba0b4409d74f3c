// SPDX-License-Identifier: MPL-2.0
// IP addresses and CIDR networks. An address is 4 or 16 bytes. Syntax is checked by node:net, which is as strict as Go:
// ipaddr.js alone would also accept octal, hexadecimal and short IPv4 forms.

import { createRequire } from 'node:module';
import { isIPv4, isIPv6 } from 'node:net';

/** An IPv4 or IPv6 network in CIDR notation, parsed into address bytes and a prefix length. */
export interface Cidr {
  /** As written: host bits are not cleared. */
  readonly address: Uint8Array;
  readonly prefix: number;
}

/** The first 12 bytes of an IPv4-mapped IPv6 address (RFC 4291). */
const mappedPrefix = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff];

let loaded: typeof import('ipaddr.js') | undefined;

/** Loads ipaddr.js on first use, so that it does not slow down the start of the CLI. */
function ipaddr(): typeof import('ipaddr.js') {
  loaded ??= createRequire(import.meta.url)('ipaddr.js') as typeof import('ipaddr.js');
  return loaded;
}

/** Parses an IP address and drops an IPv6 zone. Returns undefined for anything else, such as a host name. */
export function parseIp(text: string): Uint8Array | undefined {
  if (isIPv4(text)) return ipv4Bytes(text);
  if (!isIPv6(text)) return undefined;
  // ipaddr.js reads "::1.2.3.4" as "::ffff:1.2.3.4", which is a different address.
  const plain = text.replace(/%.*$/, '').replace(/^::(?=\d+\.)/, '0::');
  return Uint8Array.from(ipaddr().IPv6.parse(plain).toByteArray());
}

/** Decodes a valid dotted quad without allocating strings: DNS does this for every record of an answer. */
function ipv4Bytes(text: string): Uint8Array {
  const bytes = new Uint8Array(4);
  for (let i = 0, at = 0; i < text.length; i++) {
    if (text[i] === '.') at += 1;
    else bytes[at] = (bytes[at] ?? 0) * 10 + text.charCodeAt(i) - 48;
  }
  return bytes;
}

/** Formats an address; IPv6 as in RFC 5952, or with all eight groups when `expanded`. */
export function formatIp(address: Uint8Array, { expanded = false } = {}): string {
  if (address.length === 4) return address.join('.');
  const ipv6 = new (ipaddr().IPv6)([...address]);
  return expanded ? ipv6.toNormalizedString() : ipv6.toRFC5952String();
}

/** Returns the IPv4 address inside an IPv4-mapped IPv6 address, and any other address unchanged. */
export function unmapIp(address: Uint8Array): Uint8Array {
  const isMapped = address.length === 16 && mappedPrefix.every((byte, i) => address[i] === byte);
  return isMapped ? address.subarray(12) : address;
}

/** Returns "1.2.3.4" for "::ffff:1.2.3.4", as dual-stack sockets report IPv4 peers, and any other address unchanged. */
export const unmapIpText = (address: string): string => address.replace(/^::ffff:(?=\d+\.)/i, '');

/** Parses `address/prefix`. With `prefixOptional`, a bare address is a network of one host. */
export function parseCidr(text: string, { prefixOptional = false } = {}): Cidr | undefined {
  const [, host = '', length] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const address = parseIp(host);
  if (!address || (length === undefined && !prefixOptional)) return undefined;
  const bits = address.length * 8;
  const prefix = length === undefined ? bits : Number(length);
  return prefix <= bits ? { address, prefix } : undefined;
}

/**
 * Whether the network contains the address. An address of the other family never matches, unless `mapIpv4` is set: then
 * IPv4 is compared in its IPv4-mapped form.
 */
export function cidrContains(network: Cidr, address: Uint8Array, { mapIpv4 = false } = {}): boolean {
  if (network.address.length === address.length) return sharePrefix(network.address, address, network.prefix);
  if (!mapIpv4) return false;
  return address.length === 4
    ? sharePrefix(network.address, [...mappedPrefix, ...address], network.prefix)
    : sharePrefix([...mappedPrefix, ...network.address], address, 96 + network.prefix);
}

function sharePrefix(a: ArrayLike<number>, b: ArrayLike<number>, bits: number): boolean {
  const whole = bits >> 3;
  for (let i = 0; i < whole; i++) if (a[i] !== b[i]) return false;
  return ((a[whole] ?? 0) ^ (b[whole] ?? 0)) >> (8 - (bits & 7)) === 0;
}

/** Formats a host and port as `host:port`, with brackets around an IPv6 address. */
export function joinHostPort(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Host and port of `host`, `host:port`, `[v6]:port` or a bare IPv6 address. */
export function splitHostPort(text: string): { host: string; port: number | undefined } | undefined {
  if (isIPv6(text)) return { host: text, port: undefined };
  const match = /^(?:\[([^\]]+)\]|([^:[\]]*))(?::(\d{1,5}))?$/.exec(text);
  if (!match) return undefined;
  const port = match[3] === undefined ? undefined : Number(match[3]);
  if (port !== undefined && port > 65_535) return undefined;
  return { host: match[1] ?? match[2] ?? '', port };
}

/**
 * Cloud metadata services: most clouds; Amazon ECS, EKS and EC2; Alibaba Cloud; Azure; Google Cloud; Oracle Cloud;
 * Scaleway; Tencent Cloud; Linode.
 */
export const metadataAddresses: readonly string[] = [
  ...['169.254.169.254', '169.254.170.2', '169.254.170.23', '100.100.100.200', '168.63.129.16'],
  ...['fd00:ec2::254', 'fd00:ec2::23', 'fd20:ce::254', 'fd00:c1::a9fe:a9fe'],
  ...['169.254.42.42', 'fd00:42::42', '169.254.0.23', 'fd00:a9fe:a9fe::1'],
];
