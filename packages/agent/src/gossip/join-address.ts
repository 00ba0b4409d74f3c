// SPDX-License-Identifier: MPL-2.0
// Parses join addresses: `host`, `host:port`, `[::1]:port`, and Serf's `name/host:port`.

import { isIPv6 } from 'node:net';
import { AppError } from '#base';
import type { Address } from './codec/address.ts';

/** Parses a gossip join address, using `defaultPort` if it has none. @throws AppError `invalid` */
export function parseJoinAddress(text: string, defaultPort: number): Address {
  const written = text.trim().split('/').at(-1) ?? '';
  if (/\bprovider=/.test(text)) {
    throw new AppError(
      'invalid',
      `${JSON.stringify(text)}: cloud auto-join is not supported; list the addresses instead`,
    );
  }
  if (isIPv6(written)) return { host: written, port: defaultPort };
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+))(?::(\d{1,5}))?$/.exec(written);
  const host = match?.[1] ?? match?.[2] ?? '';
  const port = match?.[3] === undefined ? defaultPort : Number(match[3]);
  if (host === '' || port < 1 || port > 65_535) {
    throw new AppError('invalid', `${JSON.stringify(text)} is not an address: use host or host:port`);
  }
  return { host, port };
}
