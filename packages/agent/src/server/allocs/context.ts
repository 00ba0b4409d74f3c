// SPDX-License-Identifier: MPL-2.0

import type { RegionServers } from '../cluster/region-servers.ts';
import type { ServerCalls } from '../cluster/server-calls.ts';
import type { CoreContext } from '../core/context.ts';
import type { Keyring } from '../keyring/keyring.ts';

/** The server's services and settings that the allocation RPC endpoints use. */
export interface AllocContext extends CoreContext {
  readonly servers: RegionServers;
  readonly calls: ServerCalls;
  readonly keyring: Keyring;
}
