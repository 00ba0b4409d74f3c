// SPDX-License-Identifier: MPL-2.0

import type { RegionServers } from '../cluster/region-servers.ts';
import type { ServerCalls } from '../cluster/server-calls.ts';
import type { CoreContext } from '../core/context.ts';
import type { DenialReports } from './denial-reports.ts';
import type { NetworkFeed } from './feed.ts';

/** Server dependencies of the cluster network's RPC endpoints. */
export interface NetworkContext extends CoreContext {
  readonly networkFeed: NetworkFeed;
  readonly denialReports: DenialReports;
  readonly calls: ServerCalls;
  readonly servers: RegionServers;
}
