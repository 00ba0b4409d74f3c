// SPDX-License-Identifier: MPL-2.0
// Chooses the one address on which a port that only other servers need listens. Pure.

import { isIP } from 'node:net';
import { isPrivate } from './ip.ts';
import type { NetworkInfo } from './network.ts';

/**
 * Returns the local address at which connections to an advertised host arrive: that host, or behind NAT the private
 * address of the default route. Undefined if that is not certain, as for a DNS name, or an interface that is not up yet.
 */
export function arrivalAddress(advertised: string, network: NetworkInfo): string | undefined {
  if (network.addresses.some(({ address }) => address === advertised)) return advertised;
  if (isIP(advertised) !== 4 || isPrivate(advertised)) return undefined;
  const [only, other] = network.addresses.filter(
    ({ name, family }) => name === network.defaultInterface && family === 'IPv4',
  );
  return only && !other && isPrivate(only.address) ? only.address : undefined;
}
