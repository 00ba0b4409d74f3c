// SPDX-License-Identifier: MPL-2.0
// The networks from which the catalog accepts DNS queries or HTTP writes.

import { type Cidr, cidrContains, parseCidr, parseIp, unmapIpText } from '#base';

/** A set of CIDR networks. A bare address is a network of one host. */
export class Networks {
  readonly #networks: readonly Cidr[];

  /** @throws Error that names the first invalid network */
  constructor(texts: readonly string[]) {
    this.#networks = texts.map((text) => {
      const network = parseCidr(text, { prefixOptional: true });
      if (!network) throw new Error(`${JSON.stringify(text)} is not a network such as 10.0.0.0/8`);
      return network;
    });
  }

  has(address: string): boolean {
    // A dual-stack socket reports IPv4 sources in mapped form.
    const bytes = parseIp(unmapIpText(address));
    return bytes !== undefined && this.#networks.some((network) => cidrContains(network, bytes));
  }
}
