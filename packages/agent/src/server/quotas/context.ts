// SPDX-License-Identifier: MPL-2.0

import type { RegionServers } from '../cluster/region-servers.ts';
import type { CoreContext } from '../core/context.ts';

/** Dependencies of the quota endpoints. */
export interface QuotaContext extends CoreContext {
  readonly servers: RegionServers;
}
