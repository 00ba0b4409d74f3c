// SPDX-License-Identifier: MPL-2.0

import type { RegionServers } from '../cluster/region-servers.ts';
import type { CoreContext } from '../core/context.ts';

/** The server's services that the RPC endpoints for resource quotas use. */
export interface QuotaContext extends CoreContext {
  readonly servers: RegionServers;
}
