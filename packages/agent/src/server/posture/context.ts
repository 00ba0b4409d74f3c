// SPDX-License-Identifier: MPL-2.0

import type { AgentFacts } from '@serai/api';
import type { VaultClusters } from '#vault';
import type { RegionAuthorizer } from '../authz/authorizer.ts';
import type { RegionServers } from '../cluster/region-servers.ts';
import type { ServerCalls } from '../cluster/server-calls.ts';
import type { CatalogTokenResolver } from '../consul/acl/token-resolver.ts';
import type { CoreContext } from '../core/context.ts';
import type { Keyring } from '../keyring/keyring.ts';

/** Server dependencies of the RPC endpoints that audit the cluster's security posture. */
export interface PostureContext extends CoreContext {
  readonly authorizer: RegionAuthorizer;
  readonly catalogTokenResolver: CatalogTokenResolver;
  readonly servers: RegionServers;
  readonly calls: ServerCalls;
  readonly keyring: Keyring;
  readonly vaults: VaultClusters;
  /** Reports the agent's configuration. */
  readonly agentFacts: ((signal: AbortSignal, withPorts?: boolean) => Promise<AgentFacts>) | undefined;
}
