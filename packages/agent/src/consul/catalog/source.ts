// SPDX-License-Identifier: MPL-2.0
// How HTTP and DNS read the catalog, on servers and clients alike.

import type { CatalogInstance, CatalogNode, CatalogService, PreparedQueryResult } from '@serai/api';

/** Options of a catalog read: the caller's token, the datacenter, and the consistency and blocking settings. */
export interface ReadOptions {
  /** secret; '' : nobody in particular */
  readonly token: string;
  /** '' or left out: this one */
  readonly datacenter?: string;
  /** any server may answer at once, however far behind it is */
  readonly stale?: boolean;
  /** … unless it is farther behind than this: then it is asked again, consistently. Milliseconds. */
  readonly maxStaleMs?: number;
  /** an answer of this age is as good as a new one. Milliseconds; left out: none is. */
  readonly maxAgeMs?: number;
  /** answer once the result's index is larger; left out: at once */
  readonly index?: number;
  /** … or after this time, in milliseconds; left out: the server's longest */
  readonly waitMs?: number;
  readonly signal?: AbortSignal;
}

export interface Answer<T> {
  readonly value: T;
  /** never 0 */
  readonly index: number;
  /** since the answering server heard from the leader */
  readonly lastContactMs: number;
  readonly knownLeader: boolean;
}

export interface InstanceQuery {
  readonly service: string;
  /** an instance has all of them */
  readonly tags?: readonly string[];
  /** only those whose checks all pass */
  readonly passing?: boolean;
  /** those that can be reached through the mesh */
  readonly connect?: boolean;
}

export interface NodeServices {
  readonly node: CatalogNode;
  readonly services: readonly CatalogService[];
}

export interface QueryCall {
  /** of a prepared query; a template may answer to a name */
  readonly nameOrId: string;
  /** 0 or left out: all */
  readonly limit?: number;
  /** node from which distances count; '' or left out: as the query says */
  readonly near?: string;
  readonly connect?: boolean;
}

/**
 * Read access to the catalog. Lists omit what the token may not see. Calls reject with an AppError: `denied` for an
 * unknown token, `unavailable` if no server responds, and `not-found` for an unknown prepared query.
 */
export interface CatalogSource {
  nodes(options: ReadOptions): Promise<Answer<readonly CatalogNode[]>>;
  /** undefined: there is none */
  node(name: string, options: ReadOptions): Promise<Answer<NodeServices | undefined>>;
  /** names with the tags of all their instances */
  services(options: ReadOptions): Promise<Answer<Readonly<Record<string, readonly string[]>>>>;
  instances(query: InstanceQuery, options: ReadOptions): Promise<Answer<readonly CatalogInstance[]>>;
  execute(query: QueryCall, options: ReadOptions): Promise<Answer<PreparedQueryResult>>;
}
