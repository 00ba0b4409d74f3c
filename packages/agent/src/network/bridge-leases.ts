// SPDX-License-Identifier: MPL-2.0
// The files in which the host-local CNI plugin records which addresses of the bridge are in use.

import { join } from 'node:path';
import type { AllocNetworkStatus } from '@serai/api';
import { interfaceName } from './cni/plugin-chain.ts';

/** Where host-local records the addresses of the bridge. Current Nomad has it use another directory. */
const leaseDirectory = '/var/lib/cni/networks/nomad';

/** Returns the lease files that reserve an allocation's addresses on the bridge. */
export function bridgeLeases(
  allocId: string,
  status: AllocNetworkStatus | null,
): { readonly path: string; readonly text: string }[] {
  return [status?.Address, status?.AddressIPv6].flatMap((address) =>
    address ? [{ path: join(leaseDirectory, address), text: `${allocId}\r\n${interfaceName}` }] : [],
  );
}
