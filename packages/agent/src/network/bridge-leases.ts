// SPDX-License-Identifier: MPL-2.0
// The files in which the host-local CNI plugin records which addresses of the bridge are in use.

import { constants, copyFile, mkdir } from 'node:fs/promises';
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

/**
 * Makes host-local continue after the address that it assigned last in Nomad's `dataDir`. Otherwise it would reuse an
 * address as soon as it is free, while the host still has the previous MAC address in its neighbor cache.
 */
export async function continueLeases(dataDir: string, directory = leaseDirectory): Promise<void> {
  await mkdir(directory, { recursive: true });
  // One file for each address family. Nomad may have none, and an existing one is kept.
  for (const name of ['last_reserved_ip.0', 'last_reserved_ip.1'])
    await copyFile(join(dataDir, 'nomad', name), join(directory, name), constants.COPYFILE_EXCL).catch(
      () => {},
    );
}
