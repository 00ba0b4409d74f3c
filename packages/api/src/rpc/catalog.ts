// SPDX-License-Identifier: MPL-2.0
// RPCs for Consul's catalog, KV store, sessions, prepared queries, coordinates and events. Each handler authorizes the
// request's token against the catalog's own ACLs.

import {
  CatalogCheck,
  CatalogInstance,
  CatalogNode,
  CatalogService,
  CatalogSession,
  KvPair,
  NodeCoordinate,
  PreparedQuery,
  PreparedQueryResult,
  UserEvent,
} from '../objects/catalog.ts';
import { TxnError, TxnOp, TxnResult } from '../objects/catalog-txn.ts';
import { ServiceRegistrationStub } from '../objects/service.ts';
import { open, openWrites, returnsSecret } from '../permissions/access.ts';
import { bool, int, list, map, opt, ptr, type Static, str, struct } from '../schema.ts';
import { method, queryMeta, queryOptions, writeMeta, writeRequest } from './method.ts';

const written = struct('CatalogWriteResponse', { ...writeMeta });

/**
 * The RPC request field that identifies the task on whose behalf a client reads the built-in Consul catalog. The
 * request's AuthToken is then the agent's default token, which adds to the task's permissions.
 */
export const CatalogTask = struct('CatalogTask', {
  /** The task's workload identity. It is '' if there is no valid one. Servers remove it from requests for other regions. */
  Identity: str,
  /** The task's namespace. It grants nothing, and a verified identity overrides it. */
  Namespace: str,
  /** The namespace that a service lookup names explicitly, or ''. */
  ServiceNamespace: str,
});
/** The identity and namespace of the task on whose behalf a client reads the built-in Consul catalog. */
export interface CatalogTask extends Static<typeof CatalogTask> {}

/** The fields of a read that a client may make for a task. */
const taskQuery = { Task: opt(CatalogTask), ...queryOptions } as const;
/** The metadata of such a read. TaskScoped is in `forPreviousRelease`. */
const taskMeta = { TaskScoped: opt(bool), ...queryMeta } as const;

/** RPC that registers a node, service or check in the Consul catalog. */
export const Catalog_Register = method('Catalog.Register', openWrites, {
  request: struct('CatalogRegisterRequest', {
    Node: CatalogNode,
    SkipNodeUpdate: bool,
    Service: ptr(CatalogService),
    Checks: list(CatalogCheck),
    ...writeRequest,
  }),
  reply: written,
});
/** Removes a service or check from the catalog, or the whole node if ServiceID and CheckID are ''. */
export const Catalog_Deregister = method('Catalog.Deregister', openWrites, {
  request: struct('CatalogDeregisterRequest', { Node: str, ServiceID: str, CheckID: str, ...writeRequest }),
  reply: written,
});
/** RPC that lists the nodes in the built-in Consul catalog. */
export const Catalog_ListNodes = method('Catalog.ListNodes', open, {
  request: struct('CatalogNodesRequest', { ...taskQuery }),
  reply: struct('CatalogNodesResponse', { Nodes: list(CatalogNode), ...taskMeta }),
});
/** Returns a catalog node and its services. Node is null if it does not exist. */
export const Catalog_NodeServices = method('Catalog.NodeServices', open, {
  request: struct('CatalogNodeServicesRequest', { Node: str, ...taskQuery }),
  reply: struct('CatalogNodeServicesResponse', {
    Node: ptr(CatalogNode),
    Services: list(CatalogService),
    ...taskMeta,
  }),
});
/** Lists catalog services with their tags. NodeMeta restricts it to instances on nodes with that metadata. */
export const Catalog_ListServices = method('Catalog.ListServices', open, {
  request: struct('CatalogServicesRequest', {
    NodeMeta: map(str),
    /** Also reports the health of the services that are registered outside jobs. */
    OutsideJobs: opt(bool),
    /** Also returns the listed instances, without their checks, so that a filter can select among them. */
    Instances: opt(bool),
    ...taskQuery,
  }),
  reply: struct('CatalogServicesResponse', {
    Services: map(list(str)),
    OutsideJobs: opt(list(ServiceRegistrationStub)),
    Instances: opt(list(CatalogInstance)),
    ...taskMeta,
  }),
});
/** Lists a service's instances. Connect selects those reachable through the service mesh. */
export const Catalog_ServiceInstances = method('Catalog.ServiceInstances', open, {
  request: struct('CatalogInstancesRequest', {
    ServiceName: str,
    Tags: list(str),
    Passing: bool,
    Connect: bool,
    ...taskQuery,
  }),
  reply: struct('CatalogInstancesResponse', { Instances: list(CatalogInstance), ...taskMeta }),
});
/** Lists health checks by one of Node, ServiceName or State. The state `any` selects all. */
export const Catalog_ListChecks = method('Catalog.ListChecks', open, {
  request: struct('CatalogChecksRequest', { Node: str, ServiceName: str, State: str, ...queryOptions }),
  reply: struct('CatalogChecksResponse', { Checks: list(CatalogCheck), ...queryMeta }),
});

/**
 * Writes to the KV store. Op is set, cas, lock, unlock, delete, delete-cas or delete-tree. `cas` compares
 * Pair.ModifyIndex.
 */
export const KVS_Apply = method('KVS.Apply', openWrites, {
  request: struct('KVSApplyRequest', { Op: str, Pair: KvPair, ...writeRequest }),
  reply: struct('KVSApplyResponse', { Done: bool, ...writeMeta }),
});
/** Reads one KV key or, with Recurse, all keys with that prefix. */
export const KVS_Read = method('KVS.Read', open, {
  request: struct('KVSReadRequest', { Key: str, Recurse: bool, ...taskQuery }),
  reply: struct('KVSReadResponse', { Pairs: list(KvPair), ...taskMeta }),
});
/** Lists KV key names that start with Prefix. With a Separator, deeper keys are collapsed into one entry. */
export const KVS_ListKeys = method('KVS.ListKeys', open, {
  request: struct('KVSListKeysRequest', { Separator: str, ...queryOptions }),
  reply: struct('KVSListKeysResponse', { Keys: list(str), ...queryMeta }),
});
/** RPC that applies a Consul transaction atomically. If Errors is not empty, nothing was applied. */
export const Txn_Apply = method('Txn.Apply', openWrites, {
  request: struct('TxnRequest', { Ops: list(TxnOp), ...writeRequest }),
  reply: struct('TxnResponse', { Results: list(TxnResult), Errors: list(TxnError), ...writeMeta }),
});

/** RPC that creates or destroys a Consul session. Op is create or destroy. */
export const Session_Apply = method('Session.Apply', openWrites, {
  request: struct('SessionApplyRequest', { Op: str, Session: CatalogSession, ...writeRequest }),
  reply: struct('SessionApplyResponse', { ID: str, ...writeMeta }),
});
/** RPC that lists Consul sessions: all of them, one by ID, or those of a node. */
export const Session_List = method('Session.List', open, {
  request: struct('SessionListRequest', { SessionID: str, Node: str, ...queryOptions }),
  reply: struct('SessionListResponse', { Sessions: list(CatalogSession), ...queryMeta }),
});
/** RPC that resets a Consul session's TTL. Session is null if it does not exist. */
export const Session_Renew = method('Session.Renew', openWrites, {
  request: struct('SessionRenewRequest', { SessionID: str, ...writeRequest }),
  reply: struct('SessionRenewResponse', { Session: ptr(CatalogSession), ...writeMeta }),
});

/** Writes a prepared query. Op is create, update or delete. */
export const PreparedQuery_Apply = method('PreparedQuery.Apply', openWrites, {
  request: struct('PreparedQueryRequest', { Op: str, Query: PreparedQuery, ...writeRequest }),
  reply: struct('PreparedQueryResponse', { ID: str, ...writeMeta }),
});
/** Lists all prepared queries, or one by ID. */
export const PreparedQuery_List = method('PreparedQuery.List', returnsSecret(open), {
  request: struct('PreparedQueryListRequest', { QueryID: str, ...queryOptions }),
  reply: struct('PreparedQueryListResponse', { Queries: list(PreparedQuery), ...queryMeta }),
});
/**
 * Executes a prepared query or, with Explain, returns the query that the name resolves to. Agent and Address are used
 * by queries that are near `_agent` or `_ip`. Near sorts by distance from that node, overriding the query.
 */
export const PreparedQuery_Execute = method('PreparedQuery.Execute', returnsSecret(open, 'Explain'), {
  request: struct('PreparedQueryExecuteRequest', {
    QueryIDOrName: str,
    Explain: bool,
    Limit: int,
    Connect: bool,
    Near: str,
    Agent: str,
    Address: str,
    ...taskQuery,
  }),
  reply: struct('PreparedQueryExecuteResponse', {
    Query: ptr(PreparedQuery),
    Result: ptr(PreparedQueryResult),
    ...taskMeta,
  }),
});

/** RPC that stores a node's network coordinate, used to estimate round-trip times. */
export const Coordinate_Update = method('Coordinate.Update', openWrites, {
  request: struct('CoordinateUpdateRequest', { Coordinate: NodeCoordinate, ...writeRequest }),
  reply: written,
});
/** Lists the network coordinates of one node or of all nodes. */
export const Coordinate_List = method('Coordinate.List', open, {
  request: struct('CoordinateListRequest', { Node: str, ...queryOptions }),
  reply: struct('CoordinateListResponse', { Coordinates: list(NodeCoordinate), ...queryMeta }),
});

/** RPC that publishes a Consul user event. */
export const UserEvent_Fire = method('UserEvent.Fire', openWrites, {
  request: struct('UserEventFireRequest', { Event: UserEvent, ...writeRequest }),
  reply: struct('UserEventFireResponse', { ID: str, ...writeMeta }),
});
/** RPC that lists recent Consul user events. */
export const UserEvent_List = method('UserEvent.List', open, {
  request: struct('UserEventListRequest', { Name: str, ...queryOptions }),
  reply: struct('UserEventListResponse', { Events: list(UserEvent), ...queryMeta }),
});
