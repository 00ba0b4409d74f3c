// SPDX-License-Identifier: MPL-2.0
// Decides which addresses may connect to an agent's API while that is limited to some networks.

import { BlockList, isIPv6, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isContainerInterface, isLoopbackHost, unmapIpText } from '#base';

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIPv6(address) ? 'ipv6' : 'ipv4');

/** The two ends of a connection. A Unix socket has no addresses. */
type Ends = Partial<Pick<Socket, 'remoteAddress' | 'localAddress'>>;

/** A list of networks that may reach the API. The machine itself and its containers always may. */
export class ApiGate {
  readonly #allowed = new BlockList();

  /** Each network is in CIDR notation, or a single address. */
  constructor(networks: readonly string[]) {
    for (const network of networks) {
      const [address = '', prefix] = network.split('/');
      if (prefix) this.#allowed.addSubnet(address, Number(prefix), familyOf(address));
      else this.#allowed.addAddress(address, familyOf(address));
    }
  }

  admits({ remoteAddress, localAddress }: Ends): boolean {
    if (!remoteAddress || remoteAddress === localAddress) return true;
    const address = unmapIpText(remoteAddress);
    return isLoopbackHost(address) || this.#lists(address) || containerGate().#lists(address);
  }

  #lists(address: string): boolean {
    return this.#allowed.check(address, familyOf(address));
  }
}

/** Every interface has the same link-local IPv6 network, so only IPv4 tells containers from other machines. */
function containerGate(): ApiGate {
  const bridges = Object.entries(networkInterfaces()).filter(([name]) => isContainerInterface(name));
  const addresses = bridges.flatMap(([, all = []]) => all.filter(({ family }) => family === 'IPv4'));
  return new ApiGate(addresses.flatMap(({ cidr }) => cidr ?? []));
}
