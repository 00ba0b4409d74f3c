// SPDX-License-Identifier: MPL-2.0

import type { VaultClusters } from '#vault';
import type { RegionAuthorizer } from '../authz/authorizer.ts';
import type { RegionServers } from '../cluster/region-servers.ts';
import type { ServerCalls } from '../cluster/server-calls.ts';
import type { CoreContext } from '../core/context.ts';
import type { CoreOptions } from '../core/options.ts';
import type { Keyring } from '../keyring/keyring.ts';
import type { Heartbeats } from './heartbeats.ts';
import type { IntroductionOptions } from './options.ts';

/** The server's services and settings that the node RPC endpoints use. */
export interface NodeContext extends CoreContext {
  readonly vaults: Pick<VaultClusters, 'all'>;
  readonly options: CoreOptions & { readonly introduction?: IntroductionOptions };
  readonly authorizer: RegionAuthorizer;
  readonly heartbeats: Heartbeats;
  readonly servers: RegionServers;
  readonly calls: ServerCalls;
  readonly keyring: Keyring;
  /** The built-in CA. Only its presence matters here: a node that it certified needs no introduction. */
  readonly pki: object | undefined;
}
