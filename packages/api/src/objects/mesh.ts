// SPDX-License-Identifier: MPL-2.0
// The service mesh: intentions, its CA, and what proxies are told and report. A service's identity is its namespace and
// name, written `namespace/name`. Not in Nomad.

import { bool, duration, int, list, map, opt, ptr, type Static, str, struct, time, uint } from '../schema.ts';

/** A service mesh rule that allows or denies connections from one service to another. A name or namespace may be `*`. */
export const MeshIntention = struct('MeshIntention', {
  /** Empty for one that a job declares. */
  ID: str,
  Description: str,
  SourceNS: str,
  SourceName: str,
  DestinationNS: str,
  DestinationName: str,
  /** `allow` or `deny`. */
  Action: str,
  Meta: map(str),
  /** The metadata of the destination's `service-intentions` entry, if one was written. All its intentions have a copy. */
  EntryMeta: opt(map(str)),
  /** Of the intentions that match a connection, the one with the highest precedence decides. */
  Precedence: int,
  /** The job that declares it in a service's `mesh_allow` metadata. Absent for a stored intention. */
  JobID: opt(str),
  CreatedAt: time,
  UpdatedAt: time,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface MeshIntention extends Static<typeof MeshIntention> {}

/** A root certificate of the service mesh CA. */
export const MeshRoot = struct('MeshRoot', {
  ID: str,
  CertificatePEM: str,
  /** The same root signed by its predecessor, or ''. */
  CrossSignedPEM: str,
  /** When a replaced root stops being trusted. Null for the active one. */
  RetiresAt: ptr(time),
  CreateIndex: uint,
});
export interface MeshRoot extends Static<typeof MeshRoot> {}

/** The public state of the service mesh CA. TrustDomain is '' until the mesh is first used. */
export const MeshTrust = struct('MeshTrust', {
  TrustDomain: str,
  ActiveRootID: str,
  /** Oldest first. */
  Roots: list(MeshRoot),
  LeafTTL: duration,
  /** Counts the forced rotations, each of which closes all connections. */
  Generation: int,
});
export interface MeshTrust extends Static<typeof MeshTrust> {}

/** A service's certificate from the service mesh CA, without its key. */
export const MeshLeaf = struct('MeshLeaf', {
  /** The leaf, followed by the cross-signed roots that lead to earlier ones. */
  CertificatePEM: str,
  Serial: str,
  URI: str,
  RootID: str,
  /** Unix milliseconds. */
  IssuedMs: int,
  NotAfterMs: int,
  /**
   * A certificate for the same key under the name `<name>_ns_<namespace>`, which the catalog lists where namespaces
   * share a name. It is valid only for accepting connections, and only nodes get it.
   */
  Alias: opt(struct('MeshLeafAlias', { Name: str, CertificatePEM: str })),
});
export interface MeshLeaf extends Static<typeof MeshLeaf> {}

/** The address at which a healthy instance of a mesh service accepts mTLS connections. */
export const MeshEndpoint = struct('MeshEndpoint', {
  Address: str,
  Port: int,
  Weight: int,
  /** Whether it is Serai's proxy, which confirms a connection before any data is sent. */
  Confirms: bool,
  /** Instances with the same number allow the same callers. Absent for 0. */
  RuleSet: opt(int),
});
export interface MeshEndpoint extends Static<typeof MeshEndpoint> {}

/**
 * What the servers send a node's service mesh proxy: the trusted roots, which sources may connect to its services, and
 * the endpoints of other services.
 */
export const MeshNodeView = struct('MeshNodeView', {
  Trust: MeshTrust,
  /**
   * For each local instance, keyed by `namespace/name` and allocation ID, whether a source may connect. Sources are
   * `namespace/name`, `namespace/*` and `*`.
   */
  Sources: map(map(bool)),
  /** By `namespace/name`. */
  Endpoints: map(list(MeshEndpoint)),
  /** The services that the node's transparent proxies may call, by virtual address. Absent if it has none. */
  VirtualAddresses: opt(map(list(str))),
});
/** What the servers send a node's service mesh proxy: trusted roots, allowed sources and service endpoints. */
export interface MeshNodeView extends Static<typeof MeshNodeView> {}

/** Counts the mesh connections between two services, as the proxy at one end sees them. */
export const MeshTraffic = struct('MeshTraffic', {
  /** `inbound` at the destination's proxy, `outbound` at the source's. */
  Direction: str,
  /** `namespace/name`, or '' for callers without a valid certificate. */
  Source: str,
  Destination: str,
  Connections: int,
  Open: int,
  Denied: int,
  Failed: int,
  /** Bytes from the source to the destination. */
  BytesSent: int,
  BytesReceived: int,
  /** Why the last connection was denied or failed, and when, in Unix milliseconds. */
  LastError: str,
  LastErrorMs: int,
  /** The address of the last caller that was denied. */
  LastAddress: str,
});
export interface MeshTraffic extends Static<typeof MeshTraffic> {}

/** A service with its instance counts, in the graph of which service mesh services call each other. */
export const MeshService = struct('MeshService', {
  Namespace: str,
  Name: str,
  JobID: str,
  /** Whether its tasks do their own TLS. */
  Native: bool,
  Instances: int,
  Healthy: int,
});
export interface MeshService extends Static<typeof MeshService> {}

/** A pair of mesh services of which one calls the other, or has tried to. Counts restart with the nodes' agents. */
export const MeshEdge = struct('MeshEdge', {
  /** `namespace/name`, or '' for callers without a valid certificate. */
  Source: str,
  Destination: str,
  /** Whether a job of the source has an `upstreams` block for the destination. */
  Declared: bool,
  /** Whether the intentions allow it now. */
  Allowed: bool,
  Connections: int,
  Open: int,
  Denied: int,
  Failed: int,
  BytesSent: int,
  BytesReceived: int,
  LastError: str,
  LastErrorTime: ptr(time),
});
/** A pair of mesh services of which one calls the other, or has tried to. */
export interface MeshEdge extends Static<typeof MeshEdge> {}

/** The state of one node's mesh proxy. */
export const MeshProxyStatus = struct('MeshProxyStatus', {
  NodeID: str,
  NodeName: str,
  Allocations: int,
  /** The time since the proxy's rules and endpoints were last confirmed by a server. */
  StateAge: duration,
  /** The number of its certificates that are not yet signed by the active root. */
  OldCertificates: int,
  /** Why the proxy is not working as configured, or ''. */
  Problem: str,
});
export interface MeshProxyStatus extends Static<typeof MeshProxyStatus> {}

/** The mesh's services and who calls whom. Proxies is empty for callers without `node:read`. */
export const MeshGraph = struct('MeshGraph', {
  DefaultAllow: bool,
  Services: list(MeshService),
  Edges: list(MeshEdge),
  Proxies: list(MeshProxyStatus),
});
export interface MeshGraph extends Static<typeof MeshGraph> {}

/** Whether one mesh service can reach another, and what to do if not. */
export const MeshExplanation = struct('MeshExplanation', {
  Edge: MeshEdge,
  /** Which intention or default decides. */
  Reason: str,
  /** Each obstacle with its fix. */
  Problems: list(struct('MeshProblem', { Problem: str, Fix: str })),
});
/** Whether one mesh service can reach another, and what to do if not. */
export interface MeshExplanation extends Static<typeof MeshExplanation> {}
