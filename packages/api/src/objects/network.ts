// SPDX-License-Identifier: MPL-2.0
// The cluster network: what servers send to its nodes, what those report, and what operators read.

import { bool, int, list, map, opt, type Static, str, struct } from '../schema.ts';

/** The node attribute that says why a node does not offer the network mode `cluster`. */
export const clusterNetworkProblemAttribute = 'nomad.cluster_network.problem';
/** The named network of a group in cluster mode that lists none. */
export const defaultNamedNetwork = 'default';

/** A node of the cluster network, as its peers know it. */
export const NetworkPeer = struct('NetworkPeer', {
  NodeID: str,
  Name: str,
  /** Its WireGuard key, or '' if it has no WireGuard. */
  PublicKey: str,
  /** The `host:port` pairs at which its tunnel may be reached, in the order in which they are tried. */
  Endpoints: list(str),
  /** Its address blocks. The first holds the node's own addresses. */
  Blocks: list(str),
  /** Whether it runs a server, and forwards between nodes that can't reach each other. */
  Relay: bool,
  /** Whether it serves the ingress, which connects to allocations of all namespaces. */
  Ingress: bool,
  /** Whether its heartbeats arrive. */
  Up: bool,
});
export interface NetworkPeer extends Static<typeof NetworkPeer> {}

/** An allocation's address in the cluster network. */
export const NetworkEndpoint = struct('NetworkEndpoint', {
  Address: str,
  AllocID: str,
  Namespace: str,
  NodeID: str,
  /** The named networks that it belongs to. */
  Networks: list(str),
  /** The names of its services, which intentions refer to. */
  Services: list(str),
  /** Its service names and aliases. */
  Names: list(str),
  /** The names for which it is ready to get connections. */
  Ready: list(str),
  /** Set while its node's agent is silent. Nobody checks it then, so it counts as gone once its machine stops responding. */
  Stale: opt(bool),
  /** The names that another instance has taken over, as a new primary does. Its connections through them are ended. */
  Superseded: opt(list(str)),
  /** Its index within its group. */
  Index: int,
  /** Of several allocations with one index, the one with the highest rank gets the instance name. */
  Rank: int,
  /** For each of its services, whether intentions admit a caller: `namespace/name`, `namespace/*` or `*`. */
  Callers: list(map(bool)),
});
export interface NetworkEndpoint extends Static<typeof NetworkEndpoint> {}

/** The stable address of a service name or alias in one named network. */
export const NetworkName = struct('NetworkName', {
  Address: str,
  Namespace: str,
  Network: str,
  Name: str,
  /** Whether a job declares it, so that it resolves even without an instance. */
  Declared: bool,
  /** The `Callers` of the groups that declare it, which decide who resolves it from other namespaces while it has no instance. */
  Callers: opt(list(map(bool))),
});
export interface NetworkName extends Static<typeof NetworkName> {}

/** The host port of a service outside the cluster network, which tasks of its namespace may reach. Only the previous release reads it. */
export const NetworkHostPort = struct('NetworkHostPort', { Namespace: str, Address: str, Port: int });
export interface NetworkHostPort extends Static<typeof NetworkHostPort> {}

/** One item of a node's view of the cluster network. Without a value, the item is removed. */
export const NetworkEntry = struct('NetworkEntry', {
  /** A namespace, or '' for the peers. */
  Topic: str,
  Key: str,
  Peer: opt(NetworkPeer),
  Endpoint: opt(NetworkEndpoint),
  Name: opt(NetworkName),
  HostPort: opt(NetworkHostPort),
});
export interface NetworkEntry extends Static<typeof NetworkEntry> {}

/** How far a node has followed the cluster network's changes. */
export const NetworkCursor = struct('NetworkCursor', { Epoch: str, Index: int, Topics: list(str) });
export interface NetworkCursor extends Static<typeof NetworkCursor> {}

/** The changes of a node's view of the cluster network since its cursor. */
export const NetworkDelta = struct('NetworkDelta', {
  Cursor: NetworkCursor,
  /** The cluster's address range, or '' until the network is first used. */
  Range: str,
  /** Whether any allocation has an address. */
  InUse: bool,
  /** Counts the key rotations that operators have requested. */
  KeyGeneration: int,
  /**
   * For the node's allocations in other network modes: the topics that only they need, and whether there is an address that
   * they may call. A view that an earlier release has stored may lack it.
   */
  Guests: opt(struct('NetworkGuests', { Topics: list(str), HasCallees: bool })),
  /** Whether confined tasks on the host's network reach every address. */
  IsOpenToHosts: opt(bool),
  /** If set, that holds only for the tasks of these namespaces. The previous release applies it to all. */
  OpenNamespaces: opt(list(str)),
  /** The topics that are sent whole. */
  Reset: list(str),
  Entries: list(NetworkEntry),
});
export interface NetworkDelta extends Static<typeof NetworkDelta> {}

/** How one node reaches another, as its probes found. */
export const NetworkPath = struct('NetworkPath', {
  NodeID: str,
  /** `direct`, `relayed`, `connecting` or `broken`. */
  State: str,
  /** The `host:port` at which the peer responds directly, or ''. */
  Endpoint: str,
  /** The largest packet in bytes that passes the tunnel, or 0 if the path is as wide as the interface. */
  MTU: int,
});
export interface NetworkPath extends Static<typeof NetworkPath> {}

/** The state of the cluster network. */
export const NetworkStatus = struct('NetworkStatus', {
  Range: str,
  Nodes: list(
    struct('NetworkNodeStatus', {
      ID: str,
      Name: str,
      Address: str,
      PublicKey: str,
      Relay: bool,
      Allocations: int,
    }),
  ),
  /** One for each pair of nodes that need each other, the faulty ones first. */
  Links: list(struct('NetworkLinkStatus', { From: str, To: str, State: str, Detail: str })),
  Problems: list(str),
});
export interface NetworkStatus extends Static<typeof NetworkStatus> {}

/** Whether an allocation can connect to a name or address in the cluster network, step by step. */
export const NetworkExplanation = struct('NetworkExplanation', {
  Reachable: bool,
  /** Set if `Reachable` is the result of a real attempt. Otherwise it follows from the rules, and a skipped step says why. */
  Observed: opt(bool),
  Steps: list(struct('NetworkExplanationStep', { OK: bool, Text: str, Skipped: opt(bool) })),
});
export interface NetworkExplanation extends Static<typeof NetworkExplanation> {}

/** What a node observed when it resolved a name and connected from an allocation's network. */
export const NetworkTrial = struct('NetworkTrial', {
  /** The task whose network and resolver were used. */
  Task: str,
  /** Whether that task has the host's resolver, which does not know the cluster network's names. */
  UsesHostResolver: bool,
  /** What the name resolved to, or ''. */
  Address: str,
  /** The error code of a failed lookup, or ''. */
  LookupError: str,
  /** The TCP connections that were attempted, each with its error code or ''. */
  Connections: list(struct('NetworkTrialConnection', { Address: str, Error: str })),
  /** Why the node attempted nothing, or ''. */
  Skipped: str,
});
export interface NetworkTrial extends Static<typeof NetworkTrial> {}

/** A change of the cluster network's settings. */
export const NetworkSettingsChange = struct('NetworkSettingsChange', { Range: str, RotateKeys: bool });
export interface NetworkSettingsChange extends Static<typeof NetworkSettingsChange> {}
