// SPDX-License-Identifier: MPL-2.0
// IP addresses as text and as bytes.

import { isIPv6 } from 'node:net';

/** Parses an IP address into 4 or 16 bytes. Returns undefined for anything else, such as a host name. */
export function parseAddress(text: string): Uint8Array | undefined {
  return parseIpv4(text) ?? (isIPv6(text) ? parseIpv6(text) : undefined);
}

function parseIpv4(text: string): Uint8Array | undefined {
  if (text.length > 15 || text.length < 7) return undefined;
  const bytes = new Uint8Array(4);
  let at = 0;
  let value = -1;
  for (let i = 0; i <= text.length; i++) {
    const code = i === text.length ? 46 : text.charCodeAt(i);
    if (code === 46) {
      if (value < 0 || value > 255 || at > 3) return undefined;
      bytes[at++] = value;
      value = -1;
    } else if (code >= 48 && code <= 57) value = Math.max(value, 0) * 10 + code - 48;
    else return undefined;
  }
  return at === 4 ? bytes : undefined;
}

function parseIpv6(text: string): Uint8Array {
  const plain = text.replace(/%.*$/, '');
  const tail = /\d+\.\d+\.\d+\.\d+$/.exec(plain)?.[0];
  const last = tail === undefined ? undefined : parseIpv4(tail);
  const words = tail === undefined ? plain : plain.slice(0, -tail.length).replace(/([^:]):$/, '$1');
  const [left = '', right] = words.split('::');
  const groups = (part: string): number[] =>
    part
      .split(':')
      .filter((each) => each !== '')
      .flatMap((each) => [Number.parseInt(each, 16) >> 8, Number.parseInt(each, 16) & 0xff]);
  const bytes = new Uint8Array(16);
  const end = [...groups(right ?? ''), ...(last ?? [])];
  bytes.set(groups(left));
  bytes.set(end, 16 - end.length);
  return bytes;
}

/** Formats an IP address canonically for comparison. IPv6 is written with all groups and without leading zeros. */
export function formatAddress(bytes: Uint8Array): string {
  if (bytes.length === 4) return bytes.join('.');
  const groups: string[] = [];
  for (let i = 0; i < 16; i += 2) groups.push((((bytes[i] ?? 0) << 8) | (bytes[i + 1] ?? 0)).toString(16));
  return groups.join(':');
}

/** A set of networks (CIDR), and whether an address lies in one. */
export class Networks {
  readonly #networks: readonly { readonly bytes: Uint8Array; readonly bits: number }[];

  /** @throws Error that names the text that is no network */
  constructor(texts: readonly string[]) {
    this.#networks = texts.map((text) => {
      const [address = '', length] = text.split('/');
      const bytes = parseAddress(address);
      const bits = length === undefined ? (bytes?.length ?? 0) * 8 : Number(length);
      if (!bytes || !/^\d{1,3}$/.test(length ?? '0') || bits > bytes.length * 8)
        throw new Error(`${JSON.stringify(text)} is no network: write it as 10.0.0.0/8`);
      return { bytes, bits };
    });
  }

  has(address: string): boolean {
    // A dual-stack socket shows IPv4 sources so.
    const bytes = parseAddress(address.replace(/^::ffff:(?=\d+\.)/i, ''));
    return bytes !== undefined && this.#networks.some((network) => contains(network, bytes));
  }
}

function contains(
  network: { readonly bytes: Uint8Array; readonly bits: number },
  address: Uint8Array,
): boolean {
  if (network.bytes.length !== address.length) return false;
  const whole = network.bits >> 3;
  for (let i = 0; i < whole; i++) if (network.bytes[i] !== address[i]) return false;
  const rest = network.bits & 7;
  return rest === 0 || ((network.bytes[whole] ?? 0) ^ (address[whole] ?? 0)) >> (8 - rest) === 0;
}
