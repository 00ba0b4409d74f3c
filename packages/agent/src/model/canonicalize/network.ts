// SPDX-License-Identifier: MPL-2.0
// Defaults of network blocks and their ports.

import type { Input, NetworkResource, Port } from '@serai/api';
import { mapNonNull, stringOr } from './defaults.ts';

/** Fills in the defaults of a `network` block and its ports. */
export function canonicalizeNetwork(network: Input<NetworkResource>): Input<NetworkResource> {
  return {
    ...network,
    Mode: stringOr(network.Mode, 'host'),
    ReservedPorts: mapNonNull(network.ReservedPorts, canonicalizePort),
    DynamicPorts: mapNonNull(network.DynamicPorts, canonicalizePort),
  };
}

function canonicalizePort(port: Input<Port>): Input<Port> {
  return { ...port, HostNetwork: stringOr(port.HostNetwork, 'default') };
}
