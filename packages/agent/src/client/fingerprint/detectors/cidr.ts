// SPDX-License-Identifier: MPL-2.0
import { cidrContains, parseCidr, parseIp } from '#base';

/** Whether the address is inside a network such as `10.0.0.0/8`. False when either is invalid. */
export function inCidr(address: string, cidr: string): boolean {
  const network = parseCidr(cidr, { prefixOptional: true });
  const bytes = parseIp(address);
  return network !== undefined && bytes !== undefined && cidrContains(network, bytes);
}
