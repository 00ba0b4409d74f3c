// SPDX-License-Identifier: MPL-2.0

import type { RegionServers } from '../cluster/region-servers.ts';
import type { ServerCalls } from '../cluster/server-calls.ts';
import type { CoreContext } from '../core/context.ts';
import type { Keyring } from '../keyring/keyring.ts';

/** The server's services that the volume RPC endpoints and the release of unused CSI claims use. */
export interface VolumeContext extends CoreContext {
  readonly servers: RegionServers;
  readonly calls: ServerCalls;
  readonly keyring: Keyring;
  /** The `HostVolume.Delete` requests that this server is handling. */
  readonly volumeDeleteRequests: Set<{ readonly VolumeID: string }>;
}
