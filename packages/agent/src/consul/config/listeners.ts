// SPDX-License-Identifier: MPL-2.0
// Resolves the listen addresses of the catalog's ports.

import { expandAddressTemplate, systemNetwork } from '#config';

/** A host and port to listen on. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** The default bind address of the catalog's ports: loopback only. */
export const loopback = '127.0.0.1';

/** Expands an address template into listen addresses, defaulting to loopback. A port of -1 gives none. */
export function listeners(text: string, port: number): Address[] {
  if (port < 0) return [];
  const hosts = expandAddressTemplate(text, systemNetwork())
    .split(/\s+/)
    .filter((host) => host !== '');
  return (hosts.length > 0 ? hosts : [loopback]).map((host) => ({ host, port }));
}
