// SPDX-License-Identifier: MPL-2.0
// RPCs of the service mesh. Those that are open to anyone also serve Consul's API: their handlers authorize region
// tokens, workload identities and Consul-style tokens.

import {
  MeshExplanation,
  MeshGraph,
  MeshIntention,
  MeshLeaf,
  MeshNodeView,
  MeshTraffic,
  MeshTrust,
} from '../objects/mesh.ts';
import {
  atLeader,
  clientOnly,
  lists,
  manages,
  open,
  openWrites,
  reads,
  repeatable,
  returnsSecret,
  writes,
} from '../permissions/access.ts';
import { bool, duration, int, list, opt, ptr, str, struct } from '../schema.ts';
import {
  GenericRequest,
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  writeMeta,
  writeRequest,
} from './method.ts';

const signed = struct('MeshSignResponse', { Leaf: MeshLeaf, ...writeMeta });
const trustWritten = struct('MeshTrustWriteResponse', { Trust: MeshTrust, ...writeMeta });
/** Services as `name` or `namespace/name`. A bare name is in the request's namespace, or else in the calling task's. */
const pair = { Source: str, Destination: str } as const;

/**
 * RPC that returns the service mesh CA's root certificates. With Service, it also requires permission to act as that
 * service, and returns its identity.
 */
export const Mesh_GetTrust = method('Mesh.GetTrust', returnsSecret(open, 'Service'), {
  request: struct('MeshTrustRequest', { Service: str, ...queryOptions }),
  reply: struct('MeshTrustResponse', { Trust: MeshTrust, Identity: str, ...queryMeta }),
});
/** RPC that returns the service mesh CA's roots for the main API, which unlike Consul's API requires a token. */
export const Mesh_GetCA = method('Mesh.GetCA', reads('read-job'), {
  request: GenericRequest,
  reply: struct('MeshCAResponse', { Trust: MeshTrust, ...queryMeta }),
});
/** Creates the mesh CA if it does not exist yet, unless ACLs are enabled and the caller is anonymous. */
export const Mesh_InitializeCA = method('Mesh.InitializeCA', repeatable(openWrites), {
  request: struct('MeshInitializeRequest', { ...writeRequest }),
  reply: trustWritten,
});
/**
 * RPC that rotates the service mesh CA or changes the lifetime of its certificates. A LeafTTL of 0 keeps the current
 * one. Force stops trusting earlier roots at once, and closes all connections.
 */
export const Mesh_UpdateCA = method('Mesh.UpdateCA', manages, {
  request: struct('MeshUpdateCARequest', { Rotate: bool, Force: bool, LeafTTL: duration, ...writeRequest }),
  reply: trustWritten,
});
/** Signs the certificate of a service that does its own TLS, for a caller that may act as that service. */
export const Mesh_SignService = method('Mesh.SignService', repeatable(openWrites), {
  request: struct('MeshSignServiceRequest', { Name: str, Datacenter: str, RequestPEM: str, ...writeRequest }),
  reply: signed,
});
/** Signs the certificate of an allocation's mesh service, for the node that runs it. */
export const Mesh_SignAlloc = method('Mesh.SignAlloc', repeatable(clientOnly('write')), {
  request: struct('MeshSignAllocRequest', {
    NodeID: str,
    AllocID: str,
    Name: str,
    RequestPEM: str,
    ...writeRequest,
  }),
  reply: signed,
  actsFor: ({ NodeID }) => [NodeID],
});
/**
 * RPC with which a node's service mesh proxy fetches the trusted roots, access rules and service endpoints for its
 * allocations. Allocations of other nodes are ignored. With the Digest of the last reply, it waits for a different one.
 */
export const Mesh_GetNodeView = method('Mesh.GetNodeView', clientOnly('read'), {
  request: struct('MeshNodeViewRequest', { NodeID: str, AllocIDs: list(str), Digest: str, ...queryOptions }),
  reply: struct('MeshNodeViewResponse', { View: MeshNodeView, Digest: str, ...queryMeta }),
  actsFor: ({ NodeID }) => [NodeID],
});
/**
 * RPC with which a node reports its service mesh connection counts since its agent started. Denials has only the denied
 * connections that were not reported yet, for the audit log.
 */
export const Mesh_Report = method('Mesh.Report', clientOnly('write'), {
  request: struct('MeshReportRequest', {
    NodeID: str,
    Allocations: int,
    StateAge: duration,
    /** The root of each of the node's certificates. */
    RootIDs: list(str),
    Problem: str,
    Traffic: list(MeshTraffic),
    Denials: list(MeshTraffic),
    ...writeRequest,
  }),
  reply: GenericResponse,
  actsFor: ({ NodeID }) => [NodeID],
});

/**
 * RPC that lists the service mesh intentions, stored or declared in jobs, that the caller may read, by precedence.
 * DefaultNamespace is the namespace of bare service names if the request has none: the calling task's, or `default`.
 */
export const Mesh_ListIntentions = method('Mesh.ListIntentions', open, {
  request: GenericRequest,
  reply: struct('MeshIntentionsResponse', {
    Intentions: list(MeshIntention),
    DefaultNamespace: str,
    ...queryMeta,
  }),
});
/** RPC that lists the service mesh intentions from or to the request's namespace, which may be `*`, for the main API. */
export const Mesh_ReadIntentions = method('Mesh.ReadIntentions', lists('read-job'), {
  request: GenericRequest,
  reply: struct('MeshReadIntentionsResponse', { Intentions: list(MeshIntention), ...queryMeta }),
});
/**
 * RPC that changes service mesh intentions. Mode is `create`, `upsert` or `delete` (by source and destination),
 * `update` (by ID), or `replace` (all intentions of Destination). An empty namespace is the request's, or else the
 * calling task's.
 */
export const Mesh_ApplyIntentions = method('Mesh.ApplyIntentions', openWrites, {
  request: struct('MeshApplyIntentionsRequest', {
    Mode: str,
    Destination: str,
    /** With `replace`: change nothing unless this is the destination's highest ModifyIndex, or 0 and it has no intentions. */
    CheckIndex: opt(ptr(int)),
    Intentions: list(MeshIntention),
    ...writeRequest,
  }),
  reply: struct('MeshApplyIntentionsResponse', {
    Applied: bool,
    Intentions: list(MeshIntention),
    /** The connections that a denial covers, but that the cluster network still admits. */
    Warnings: opt(list(str)),
    ...writeMeta,
  }),
});
/**
 * RPC that creates, updates or deletes service mesh intentions for the main (Nomad-style) HTTP API. Unlike
 * `Mesh.ApplyIntentions`, which also serves Consul's API, it accepts only the region's own ACL tokens.
 */
export const Mesh_WriteIntentions = method('Mesh.WriteIntentions', writes('submit-job', 'object'), {
  request: Mesh_ApplyIntentions.request,
  reply: Mesh_ApplyIntentions.reply,
});
/**
 * RPC that decides whether the service mesh's intentions allow a connection from one service to another. With ClientURI
 * instead of Source, the caller must be the destination, and denials are audited.
 */
export const Mesh_Check = method('Mesh.Check', open, {
  request: struct('MeshCheckRequest', { ...pair, ClientURI: str, ...queryOptions }),
  reply: struct('MeshCheckResponse', { Allowed: bool, Reason: str, ...queryMeta }),
});
/** Returns the mesh's services and who calls whom. The leader serves it, because it receives the nodes' reports. */
export const Mesh_GetGraph = method('Mesh.GetGraph', atLeader(lists('read-job')), {
  request: GenericRequest,
  reply: struct('MeshGraphResponse', { Graph: MeshGraph, ...queryMeta }),
});
/** Explains whether one service can reach another. Requires `read-job` in the namespace of either. */
export const Mesh_Explain = method('Mesh.Explain', atLeader({ ...lists('read-job'), namespace: 'object' }), {
  request: struct('MeshExplainRequest', { ...pair, ...queryOptions }),
  reply: struct('MeshExplainResponse', { Explanation: MeshExplanation, ...queryMeta }),
});
