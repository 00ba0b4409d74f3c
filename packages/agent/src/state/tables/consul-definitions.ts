// SPDX-License-Identifier: MPL-2.0
// Primary key and secondary indexes of the tables behind the Consul-compatible API.

import type { CatalogCheck, CatalogSession, KvPair, NodeCoordinate, PreparedQuery } from '@serai/api';
import { proxyDestination } from '#model';
import type { CatalogGrantRow, CatalogTokenRow } from './consul-acl-rows.ts';
import type {
  CatalogNodeRow,
  CatalogServiceRow,
  KvTombstoneRow,
  ServiceChecksRow,
  ServiceIndexRow,
  UserEventRow,
} from './consul-rows.ts';
import { catalogGrantKey, catalogKey, catalogNodeKey, numberKey } from './keys.ts';
import { text } from './table-definition.ts';

/** Returns the destination of a Connect proxy, or the name of a Connect-native service. */
function reachedByMesh({ Service: service }: CatalogServiceRow): string | undefined {
  const native = (service.Connect as { readonly Native?: boolean } | null)?.Native;
  if (native) return service.Service.toLowerCase();
  return proxyDestination(service)?.toLowerCase();
}

/** The primary key and secondary indexes of the catalog's tables. */
export const catalogDefinitions = {
  catalogNodes: {
    key: ({ Node: node }: CatalogNodeRow) => catalogNodeKey(node.Node),
    indexes: { id: ({ Node: node }: CatalogNodeRow) => text(node.ID.toLowerCase()) },
  },
  catalogServices: {
    key: (row: CatalogServiceRow) => catalogKey(row.Node, row.Service.ID),
    indexes: {
      name: (row: CatalogServiceRow) => row.Service.Service.toLowerCase(),
      node: (row: CatalogServiceRow) => catalogNodeKey(row.Node),
      mesh: reachedByMesh,
    },
  },
  catalogChecks: {
    key: (check: CatalogCheck) => catalogKey(check.Node, check.CheckID),
    indexes: {
      node: (check: CatalogCheck) => catalogNodeKey(check.Node),
      /** of one instance; of the node itself with '' */
      instance: (check: CatalogCheck) => catalogKey(check.Node, check.ServiceID),
      service: (check: CatalogCheck) => text(check.ServiceName.toLowerCase()),
      status: (check: CatalogCheck) => check.Status,
    },
  },
  serviceIndexes: { key: (row: ServiceIndexRow) => row.Name, indexes: {} },
  serviceChecks: { key: (row: ServiceChecksRow) => row.ID, indexes: {} },
  catalogSessions: {
    key: (session: CatalogSession) => session.ID,
    indexes: {
      node: (session: CatalogSession) => catalogNodeKey(session.Node),
      job: (session: CatalogSession) => session.Job,
    },
  },
  kvPairs: {
    key: (pair: KvPair) => pair.Key,
    indexes: { session: (pair: KvPair) => text(pair.Session ?? '') },
  },
  kvTraces: {
    key: (trace: KvTombstoneRow) => trace.Key,
    indexes: {
      /** value `yes` for those of whole trees */
      tree: (trace: KvTombstoneRow) => (trace.Tree ? 'yes' : undefined),
    },
  },
  preparedQueries: {
    key: (query: PreparedQuery) => query.ID,
    indexes: {
      name: (query: PreparedQuery) => text(query.Name.toLowerCase()),
      session: (query: PreparedQuery) => text(query.Session),
      /** value `yes` for query templates */
      template: (query: PreparedQuery) => (query.Template.Type === '' ? undefined : 'yes'),
    },
  },
  nodeCoordinates: {
    key: (row: NodeCoordinate) => catalogKey(row.Node, row.Segment),
    indexes: { node: (row: NodeCoordinate) => catalogNodeKey(row.Node) },
  },
  userEvents: { key: (row: UserEventRow) => numberKey(row.CreateIndex) + row.Event.ID, indexes: {} },
  catalogTokens: {
    key: (token: CatalogTokenRow) => token.AccessorID,
    indexes: {
      secret: (token: CatalogTokenRow) => token.SecretHash,
      method: (token: CatalogTokenRow) => text(token.AuthMethod ?? ''),
      /** value `yes` for those that expire */
      expires: (token: CatalogTokenRow) => (token.ExpirationTime === undefined ? undefined : 'yes'),
    },
  },
  catalogGrants: {
    key: (row: CatalogGrantRow) => catalogGrantKey(row.Kind, row.ID),
    indexes: {
      name: (row: CatalogGrantRow) => (row.Name === '' ? undefined : catalogGrantKey(row.Kind, row.Name)),
    },
  },
} as const;
