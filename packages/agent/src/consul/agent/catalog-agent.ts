// SPDX-License-Identifier: MPL-2.0
// The agent interface that the Consul-compatible HTTP API needs.

import type { Authorizer } from '../acl/authorizer.ts';
import type { HttpAccessRequest } from './http-access.ts';
import type { LocalCatalog } from './local-catalog.ts';

/** The agent's local registrations, tokens and ACL resolution, as the Consul-compatible HTTP API uses them. */
export interface CatalogAgent {
  readonly local: LocalCatalog;
  /** Whether this agent is also a server. */
  readonly isServer: boolean;
  /** Returns where its plain HTTP API listens, as Consul reports it: `tcp://127.0.0.1:8500`. */
  readonly httpAddresses: () => readonly string[];
  /** Applies `http_config`. @throws AppError `denied` for a blocked request, regardless of its token */
  readonly admit: (asked: HttpAccessRequest) => void;
  /**
   * Returns the RPC address at which `consul join` contacts a host, for a client that has no server to resolve tokens.
   * Undefined unless it is a `consul agent`, and its ACLs are off or this is its recovery token.
   */
  readonly firstServer?: (address: string, token: string) => string | undefined;
  /** Returns the token for requests that carry none, or ''. */
  readonly defaultToken: () => string;
  /** Sets one of the agent's own tokens. Rejects with an AppError `not-found` for an unknown kind. */
  readonly setToken: (kind: string, token: string) => Promise<void>;
  /** Resolves a token for requests that this agent serves itself. Rejects with an AppError if it is unknown. */
  readonly authorizer: (token: string) => Promise<Authorizer>;
  /** What a token's own policies grant, without any default. Undefined in a region without ACLs, where defaults apply. */
  readonly explicitAuthorizer: (token: string) => Promise<Authorizer | undefined>;
}
