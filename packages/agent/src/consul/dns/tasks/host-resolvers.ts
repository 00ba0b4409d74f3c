// SPDX-License-Identifier: MPL-2.0
// The host's DNS servers, which resolve the names outside the catalog for tasks.

import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import type { RecursorOptions } from '../recursors.ts';

/** Timeout in milliseconds for one of the host's DNS servers to respond to a task's query. Then the next one is tried. */
const hostResolverTimeoutMs = 4_000;

/** Reads the DNS servers in /etc/resolv.conf. Without any, the C library uses the loopback address, and so does this. */
export function readHostResolvers(): RecursorOptions {
  let text = '';
  try {
    text = readFileSync('/etc/resolv.conf', 'utf8');
  } catch {
    // A missing file lists no server.
  }
  const addresses = [...text.matchAll(/^[ \t]*nameserver\s+([^\s#;]+)/gm)]
    .map(([, address = '']) => address)
    .filter((address) => isIP(address) !== 0);
  return {
    addresses: addresses.length > 0 ? addresses : ['127.0.0.1'],
    timeoutMs: addresses.length > 1 ? hostResolverTimeoutMs / 2 : hostResolverTimeoutMs,
    strategy: 'sequential',
  };
}
