// SPDX-License-Identifier: MPL-2.0
// Objects of Consul's API: nodes, services, checks, KV pairs, sessions, prepared queries, coordinates and events. Names
// and shapes match Consul's.

import {
  any,
  bool,
  bytes,
  duration,
  float,
  int,
  list,
  map,
  opt,
  type Static,
  str,
  struct,
  uint,
} from '../schema.ts';

const indexes = { CreateIndex: uint, ModifyIndex: uint } as const;

/** A node in the Consul-compatible catalog. */
export const CatalogNode = struct('CatalogNode', {
  ID: str,
  Node: str,
  Address: str,
  Datacenter: str,
  /** Keyed by `lan`, `lan_ipv4`, `wan` and `wan_ipv4`. */
  TaggedAddresses: map(str),
  Meta: map(str),
  Locality: opt(any),
  ...indexes,
});
export interface CatalogNode extends Static<typeof CatalogNode> {}

const address = struct('ServiceAddress', { Address: str, Port: int });
const weights = struct('ServiceWeights', { Passing: int, Warning: int });

/** One service instance registered on a catalog node. */
export const CatalogService = struct('CatalogService', {
  /** '' for a service that is not a mesh proxy or gateway. */
  Kind: opt(str),
  ID: str,
  Service: str,
  Tags: list(str),
  /** '' : that of the node */
  Address: str,
  TaggedAddresses: opt(map(address)),
  Meta: map(str),
  Port: int,
  SocketPath: opt(str),
  Weights: weights,
  EnableTagOverride: bool,
  Proxy: any,
  Connect: any,
  /** The region and zone, if specified. */
  Locality: opt(any),
  /** Only in lists of mesh instances, for the service of a job outside the namespace `default`. */
  Namespace: opt(str),
  ...indexes,
});
export interface CatalogService extends Static<typeof CatalogService> {}

/** A health check of a node or service in the Consul-compatible catalog. */
export const CatalogCheck = struct('CatalogCheck', {
  Node: str,
  CheckID: str,
  Name: str,
  /** `passing`, `warning` or `critical`. */
  Status: str,
  Notes: str,
  Output: str,
  /** '' : a check of the node */
  ServiceID: str,
  ServiceName: str,
  ServiceTags: list(str),
  Type: str,
  Interval: opt(str),
  Timeout: opt(str),
  ExposedPort: opt(int),
  Definition: any,
  ...indexes,
});
export interface CatalogCheck extends Static<typeof CatalogCheck> {}

/** A service instance with its node and the health checks of both. */
export const CatalogInstance = struct('CatalogInstance', {
  Node: CatalogNode,
  Service: CatalogService,
  Checks: list(CatalogCheck),
});
/** A service instance with its node and the health checks of both. */
export interface CatalogInstance extends Static<typeof CatalogInstance> {}

/** An entry of the Consul-compatible KV store. */
export const KvPair = struct('KvPair', {
  LockIndex: uint,
  Key: str,
  Flags: uint,
  /** The exact digits, if a double would round them. Consul's clients identify their locks by these flags. */
  LongFlags: opt(str),
  Value: bytes,
  /** The session that holds the lock. */
  Session: opt(str),
  ...indexes,
});
export interface KvPair extends Static<typeof KvPair> {}

/** A service check that a Consul session depends on. */
export const SessionCheck = struct('SessionCheck', { ID: str, Namespace: opt(str) });
/** A Consul session, which holds KV locks until it is destroyed, expires or a check fails. */
export const CatalogSession = struct('CatalogSession', {
  ID: str,
  Name: str,
  Node: str,
  LockDelay: duration,
  /** `release` or `delete`. */
  Behavior: str,
  /** '' : without end; else as its creator wrote it */
  TTL: str,
  NodeChecks: list(str),
  ServiceChecks: list(SessionCheck),
  /** Serai extension: `<namespace>/<job>` if the session is private to a job. */
  Job: opt(str),
  ...indexes,
});
/** A Consul session, which holds KV locks. */
export interface CatalogSession extends Static<typeof CatalogSession> {}

/** A Consul prepared query: a stored service lookup with filters and failover. */
export const PreparedQuery = struct('PreparedQuery', {
  ID: str,
  Name: str,
  Session: str,
  Token: str,
  Template: struct('QueryTemplateOptions', { Type: str, Regexp: str, RemoveEmptyTags: bool }),
  Service: struct('ServiceQuery', {
    Service: str,
    Failover: struct('QueryFailoverOptions', { NearestN: int, Datacenters: list(str) }),
    OnlyPassing: bool,
    IgnoreCheckIDs: list(str),
    Near: str,
    Tags: list(str),
    NodeMeta: map(str),
    ServiceMeta: map(str),
    Connect: bool,
  }),
  DNS: struct('QueryDNSOptions', { TTL: str }),
  ...indexes,
});
export interface PreparedQuery extends Static<typeof PreparedQuery> {}

/** The service instances that a Consul prepared query returned. */
export const PreparedQueryResult = struct('PreparedQueryResult', {
  Service: str,
  Nodes: list(CatalogInstance),
  DNS: struct('QueryDNSOptions', { TTL: str }),
  Datacenter: str,
  Failovers: int,
});
export interface PreparedQueryResult extends Static<typeof PreparedQueryResult> {}

/** A Vivaldi network coordinate, from which round-trip times are estimated. */
export const Coordinate = struct('Coordinate', {
  Vec: list(float),
  Error: float,
  Adjustment: float,
  Height: float,
});
/** A Vivaldi network coordinate, from which round-trip times are estimated. */
export interface Coordinate extends Static<typeof Coordinate> {}
/** The network coordinate of a catalog node. */
export const NodeCoordinate = struct('NodeCoordinate', { Node: str, Segment: str, Coord: Coordinate });
export interface NodeCoordinate extends Static<typeof NodeCoordinate> {}

/** A custom event fired through Consul's event API. */
export const UserEvent = struct('UserEvent', {
  ID: str,
  Name: str,
  Payload: bytes,
  NodeFilter: str,
  ServiceFilter: str,
  TagFilter: str,
  Version: int,
  LTime: uint,
});
export interface UserEvent extends Static<typeof UserEvent> {}

/**
 * The Consul version that Serai's Consul-compatible API reports. Consul clients and job constraints check it before
 * they use newer features.
 */
export const consulVersion = '1.16.0';
