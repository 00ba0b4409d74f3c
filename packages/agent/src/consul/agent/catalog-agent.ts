// SPDX-License-Identifier: MPL-2.0
// The agent interface that the Consul-compatible HTTP API needs.

import type { Authorizer } from '../acl/authorizer.ts';
import type { Asked } from './http-access.ts';
import type { LocalCatalog } from './local-catalog.ts';

export interface CatalogAgent {
  readonly local: LocalCatalog;
  /** this agent is a server, too */
  readonly isServer: boolean;
  /** @throws AppError `denied` for a request that is not to be answered, whoever asks */
  readonly admit: (asked: Asked) => void;
  /** counts for who brings no token; '' : none */
  readonly defaultToken: () => string;
  /** Tokens of the agent itself. Rejects with an AppError `not-found` for a kind that there is not. */
  readonly setToken: (kind: string, token: string) => Promise<void>;
  /** of a token, for what this agent answers by itself. Rejects with an AppError for one that nobody has. */
  readonly rights: (token: string) => Promise<Authorizer>;
  /** What a token's own policies grant, without any default. Undefined in a region without ACLs, where defaults apply. */
  readonly explicitRights: (token: string) => Promise<Authorizer | undefined>;
}
