// SPDX-License-Identifier: MPL-2.0

import type { RegionAuthorizer } from '../authz/authorizer.ts';
import type { RegionServers } from '../cluster/region-servers.ts';
import type { StateMembers } from '../cluster/state-members.ts';
import type { CoreContext } from '../core/context.ts';
import type { Keyring } from '../keyring/keyring.ts';
import type { CatalogTokenResolver } from './acl/token-resolver.ts';
import type { SessionTimers } from './session-timers.ts';

/** Server dependencies of the Consul-compatible catalog's RPC endpoints and of its background work on the leader. */
export interface CatalogContext extends CoreContext {
  readonly authorizer: RegionAuthorizer;
  readonly catalogTokenResolver: CatalogTokenResolver;
  readonly sessions: SessionTimers;
  readonly servers: RegionServers;
  /** Members of the managed etcd; undefined for a single server or an external etcd. */
  readonly stateMembers: StateMembers | undefined;
  readonly keyring: Keyring;
}
