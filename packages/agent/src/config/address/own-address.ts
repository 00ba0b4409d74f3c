// SPDX-License-Identifier: MPL-2.0
// Chooses the address that an agent advertises if its configuration names none. Pure.

import { isContainerInterface } from '#base';
import { inNetwork, isPrivate } from './ip.ts';
import type { InterfaceAddress, NetworkInfo } from './network.ts';
import { type AddressHistory, natInterface } from './stored-addresses.ts';
import { privateAddresses, publicAddresses } from './template.ts';

/** The range from which Tailscale and similar VPNs assign addresses. */
export const vpnRange = '100.64.0.0/10';

/**
 * Returns the address that the agent had before, or the one that replaced it on its interface. Otherwise it guesses: a
 * private address, or else a public one. Container bridges come last, since other machines can't reach them.
 */
export function chooseOwnAddress(
  network: NetworkInfo,
  bridgeName: string,
  { stored, interfaces, certified }: AddressHistory,
): string | undefined {
  const isUsable = ({ name }: InterfaceAddress): boolean =>
    name === network.defaultInterface || !(isContainerInterface(name) || name === bridgeName);
  const privates = privateAddresses(network);
  const publics = publicAddresses(network);
  const all = [...privates, ...publics];
  const usable = all.filter(isUsable);
  const [first] = usable;
  if (!first) return all[0]?.address;
  const addresses = usable.map(({ address }) => address);
  if (certified) return addresses.find((address) => certified.includes(address)) ?? first.address;
  for (const old of stored) {
    if (addresses.includes(old) || interfaces?.get(old) === natInterface) return old;
    const successors = usable
      .filter(
        ({ name, family }) => name === interfaces?.get(old) && (family === 'IPv6') === old.includes(':'),
      )
      .map(({ address }) => address)
      .filter((address) => isPrivate(address) === isPrivate(old));
    if (successors.length > 0) return stored.find((each) => successors.includes(each)) ?? successors[0];
  }
  // A private address beside a public one may be local to the machine, like DigitalOcean's anchor address.
  const isBesidePublic = (own: InterfaceAddress): boolean =>
    publics.some(({ name, family }) => name === own.name && family === own.family);
  const ofPrivateNetwork = usable.find(
    (each) => each.family === first.family && !isBesidePublic(each) && !inNetwork(each.address, vpnRange),
  );
  const guess = (isBesidePublic(first) && ofPrivateNetwork) || first;
  return guess.address;
}
