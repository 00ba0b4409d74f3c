// SPDX-License-Identifier: MPL-2.0
// Resolves the listen addresses of the catalog's ports.

import { expandAddressTemplate, systemNetwork } from '#config';

/** A host and port on which the Consul-compatible HTTP API or DNS server listens. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** The default bind address of the catalog's ports: loopback only. */
export const loopback = '127.0.0.1';

/**
 * Returns the listen addresses of a Consul-compatible port, such as HTTP or DNS, from a go-sockaddr template. The
 * default is loopback, and a port of -1 gives none.
 */
export function listeners(text: string, port: number): Address[] {
  if (port < 0) return [];
  const hosts = expandAddressTemplate(text, systemNetwork())
    .split(/\s+/)
    .filter((host) => host !== '');
  return (hosts.length > 0 ? hosts : [loopback]).map((host) => ({ host, port }));
}
