// SPDX-License-Identifier: MPL-2.0
// Finds the broadcast address with which a server looks for peers whose addresses have all changed.

import type { NetworkInterfaceInfo } from 'node:os';
import { formatIp, parseIp } from '#base';

/** Returns the broadcast address of the IPv4 subnet in which this machine has an address. Loopback has none. */
export function broadcastAddressOf(
  address: string,
  interfaces: readonly Pick<NetworkInterfaceInfo, 'address' | 'netmask' | 'internal'>[],
): string | undefined {
  const own = interfaces.find((each) => each.address === address && !each.internal);
  const ip = parseIp(own?.address ?? '');
  const mask = parseIp(own?.netmask ?? '');
  // A /31 or /32, as on a VPN, has no broadcast address.
  if (ip?.length !== 4 || !mask || (mask[3] ?? 0) >= 254) return undefined;
  return formatIp(ip.map((byte, at) => byte | (255 - (mask[at] ?? 0))));
}
