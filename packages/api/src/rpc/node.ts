// SPDX-License-Identifier: MPL-2.0
// Node.*: registration, heartbeat and the work list of a client; drain and eligibility by an operator.

import { Allocation } from '../objects/allocation.ts';
import { Evaluation } from '../objects/evaluation.ts';
import { Job } from '../objects/job.ts';
import { DrainStrategy, Node, NodeEvent, NodeListStub } from '../objects/node.ts';
import {
  type Access,
  atLeader,
  bindsNode,
  clientOnly,
  manages,
  readsShared,
  readsWithClients,
  repeatable,
  writes,
} from '../permissions/access.ts';
import { bool, duration, int, list, map, opt, ptr, type Static, str, struct, uint } from '../schema.ts';
import {
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  sortedMeta,
  sortedRequest,
  writeMeta,
  writeRequest,
} from './method.ts';
import { NodeServerInfo } from './status.ts';

/**
 * Name of the node attribute that is regenerated at each agent start and never persisted. It distinguishes two agents
 * that share a node's ID and secret because a data directory was copied.
 */
export const instanceAttribute = 'unique.serai.instance';
/** Name of the node attribute that holds the server ID of an agent that is both a server and a client. */
export const serverAttribute = 'unique.serai.server';
/**
 * The error message with which a server rejects an agent because another running agent already uses the same node ID
 * and secret, as after a data directory was copied.
 */
export const heldByOther = 'another agent runs with the identity of this node';

/** The settings of a server's `vault` block that a client needs. None of them is secret. */
export const SharedVault = struct('SharedVault', {
  Name: str,
  Address: str,
  Namespace: str,
  CA: str,
  ServerName: str,
  JWTMount: str,
});
/** The settings of a server's `vault` block that a client needs. */
export interface SharedVault extends Static<typeof SharedVault> {}

/**
 * The reply to a node's registration or heartbeat. HeartbeatTTL is in nanoseconds. Servers replaces the client's list
 * if the set of addresses differs.
 */
export const NodeUpdateResponse = struct('NodeUpdateResponse', {
  HeartbeatTTL: duration,
  EvalIDs: list(str),
  EvalCreateIndex: uint,
  NodeModifyIndex: uint,
  Features: uint,
  LeaderRPCAddr: str,
  NumNodes: int,
  Servers: list(NodeServerInfo),
  SchedulingEligibility: str,
  /** The node's new identity. A client of Nomad 1.11 presents it as its credential from now on. */
  SignedIdentity: opt(str),
  /** Serai extension: always true. Nomad's servers give no turns to restart, so under them a task restarts at once. */
  RollingRestarts: opt(bool),
  /** Serai extension: the ingress settings of these names. */
  TraefikTags: opt(bool),
  TraefikDefaultRule: opt(str),
  TraefikEntrypoints: opt(map(str)),
  /** Serai extension: the servers' Vault clusters, for a client that configures none. */
  Vaults: opt(list(SharedVault)),
  /** Serai extension: the cluster's ID, in the reply to a registration. */
  ClusterID: opt(str),
  /** Serai extension: whether the cluster is a trial restore, whose nodes ship no logs. */
  Trial: opt(bool),
  ...queryMeta,
});
export interface NodeUpdateResponse extends Static<typeof NodeUpdateResponse> {}

/** An RPC request that names one node. */
export const NodeSpecificRequest = struct('NodeSpecificRequest', {
  NodeID: str,
  SecretID: str,
  ...queryOptions,
});
export interface NodeSpecificRequest extends Static<typeof NodeSpecificRequest> {}

/** Registers a node or updates its registration. Only the server sets CreateNodePool. */
export const Node_Register = method('Node.Register', bindsNode(clientOnly('write')), {
  request: struct('NodeRegisterRequest', {
    Node: ptr(Node),
    NodeEvent: ptr(NodeEvent),
    CreateNodePool: bool,
    /** Serai extension: every IP address of the machine. Allocations with ports on another address are replaced. */
    HostAddresses: opt(list(str)),
    /** Serai extension: the ID of the cluster for which the client is running tasks, if it runs any. */
    TasksOfCluster: opt(str),
    ...writeRequest,
  }),
  reply: NodeUpdateResponse,
  actsFor: ({ Node }) => [Node?.ID ?? ''],
});
/**
 * RPC that signs an introduction token, with which a new client node registers. A TTL of 0 means the servers' default,
 * and a NodeName of '' allows any name.
 */
export const ACL_CreateClientIntroductionToken = method(
  'ACL.CreateClientIntroductionToken',
  writes('node:write', 'none'),
  {
    request: struct('ACLCreateClientIntroductionTokenRequest', {
      TTL: duration,
      NodeName: str,
      NodePool: str,
      ...writeRequest,
    }),
    reply: struct('ACLCreateClientIntroductionTokenResponse', { JWT: str, ...writeMeta }),
  },
);
/** The signing key and lifetime (Unix seconds) of the identity that a node holds. Empty values request a new one. */
export const HeldNodeIdentity = struct('HeldNodeIdentity', { KeyID: str, IssuedAt: int, ExpiresAt: int });
export interface HeldNodeIdentity extends Static<typeof HeldNodeIdentity> {}
/**
 * RPC with which a client node sends its heartbeat and status. The server sets UpdatedAt (Unix seconds). Instance
 * identifies the current run of the agent (see `instanceAttribute`).
 */
export const Node_UpdateStatus = method('Node.UpdateStatus', bindsNode(clientOnly('write')), {
  request: struct('NodeUpdateStatusRequest', {
    NodeID: str,
    Status: str,
    NodeEvent: ptr(NodeEvent),
    UpdatedAt: int,
    Instance: str,
    HeldIdentity: opt(ptr(HeldNodeIdentity)),
    /** Serai extension, in an agent's last heartbeat: `restart` if its tasks keep running, `reset` if it never returns. */
    Stopping: opt(str),
    ...writeRequest,
  }),
  reply: NodeUpdateResponse,
  actsFor: ({ NodeID }) => [NodeID],
});
/**
 * Reports a client's allocation statuses. Alloc holds partial allocations with only IDs and client-owned fields. Evals
 * must be empty.
 */
export const Node_UpdateAlloc = method('Node.UpdateAlloc', repeatable(clientOnly('write')), {
  request: struct('AllocUpdateRequest', {
    Alloc: list(Allocation),
    AllocsStopped: list(Allocation),
    AllocsUpdated: list(Allocation),
    Evals: list(Evaluation),
    Job: ptr(Job),
    /** When the reporting agent started, and the number of this report since then, from 1. Nomad has neither. */
    AgentStartedMs: opt(int),
    Sequence: opt(uint),
    ...writeRequest,
  }),
  reply: GenericResponse,
  sparse: true,
  actsFor: ({ Alloc }) => (Alloc ?? []).map(({ NodeID }) => NodeID),
});
/** Blocking query for a node's allocations. Allocs maps each allocation ID to its AllocModifyIndex. */
export const Node_GetClientAllocs = method('Node.GetClientAllocs', clientOnly('list'), {
  request: NodeSpecificRequest,
  reply: struct('NodeClientAllocsResponse', {
    Allocs: map(uint),
    MigrateTokens: map(str),
    /** A snapshot has replaced the state since MinQueryIndex. Not in Nomad. */
    Restored: opt(bool),
    /** Grows when tasks must get new workload identities. Not in Nomad. */
    ReissueIndex: opt(uint),
    /** Grows when tasks must check their Vault tokens. Not in Nomad. */
    RecheckIndex: opt(uint),
    ...queryMeta,
  }),
  actsFor: ({ NodeID }) => [NodeID],
});
/**
 * Blocking query that returns those of a node's stopped containers that no allocation will start again, as soon as there
 * are any. They are named by `Allocation.FirstAllocation`. Not in Nomad.
 */
export const Node_GetOutdatedContainers = method('Node.GetOutdatedContainers', clientOnly('list'), {
  request: struct('OutdatedContainersRequest', { NodeID: str, FirstAllocations: list(str), ...queryOptions }),
  reply: struct('OutdatedContainersResponse', { FirstAllocations: list(str), ...queryMeta }),
  actsFor: ({ NodeID }) => [NodeID],
});
/**
 * Derives Vault tokens for an allocation's tasks. The reply's Tasks maps each task name to a single-use wrapping token.
 * Failures are returned in Error, not as an RPC error.
 */
export const Node_DeriveVaultToken = method('Node.DeriveVaultToken', atLeader(clientOnly('write')), {
  request: struct('DeriveVaultTokenRequest', {
    NodeID: str,
    SecretID: str,
    AllocID: str,
    Tasks: list(str),
    ...queryOptions,
  }),
  reply: struct('DeriveVaultTokenResponse', {
    Tasks: map(str),
    Error: ptr(struct('RecoverableError', { Err: str, Recoverable: bool })),
    ...queryMeta,
  }),
  actsFor: ({ NodeID }) => [NodeID],
});
/** RPC with which a client records node events. */
export const Node_EmitEvents = method('Node.EmitEvents', clientOnly('write'), {
  request: struct('EmitNodeEventsRequest', { NodeEvents: map(list(NodeEvent)), ...writeRequest }),
  reply: GenericResponse,
  actsFor: ({ NodeEvents }) => Object.keys(NodeEvents ?? {}),
});
/** RPC that returns one client node by ID. */
export const Node_GetNode = method('Node.GetNode', readsWithClients(readsShared('node:read')), {
  request: NodeSpecificRequest,
  reply: struct('SingleNodeResponse', { Node: ptr(Node), ...queryMeta }),
});
/** Selects the optional fields of the entries in a node list. */
export const NodeStubFields = struct('NodeStubFields', { Resources: bool, OS: bool, Allocated: opt(bool) });
/** The RPC reply that lists client nodes in summary form. */
export const NodeListResponse = struct('NodeListResponse', {
  Nodes: list(NodeListStub),
  ...sortedMeta,
  ...queryMeta,
});
export interface NodeListResponse extends Static<typeof NodeListResponse> {}
/** RPC that lists client nodes in summary form. */
export const Node_List = method('Node.List', readsShared('node:read', 'list'), {
  request: struct('NodeListRequest', { Fields: ptr(NodeStubFields), ...sortedRequest, ...queryOptions }),
  reply: NodeListResponse,
});
/** RPC that lists the allocations on a client node. */
export const Node_GetAllocs = method('Node.GetAllocs', readsShared('node:read'), {
  request: struct('NodeAllocsRequest', {
    NodeID: str,
    SecretID: str,
    /** Whether each allocation's `Job` has only its ID, namespace, type and version. Not in Nomad. */
    BriefJobs: opt(bool),
    ...queryOptions,
  }),
  reply: struct('NodeAllocsResponse', { Allocs: list(Allocation), ...queryMeta }),
});
/** RPC that forces scheduler evaluations of the jobs on a node. */
export const Node_Evaluate = method('Node.Evaluate', writes('node:write', 'none'), {
  request: struct('NodeEvaluateRequest', { NodeID: str, ...writeRequest }),
  reply: NodeUpdateResponse,
});

/** The response to a node update, with the evaluations that it created. */
export const NodeChangeResponse = struct('NodeDrainUpdateResponse', {
  NodeModifyIndex: uint,
  EvalIDs: list(str),
  EvalCreateIndex: uint,
  ...writeMeta,
});
export interface NodeChangeResponse extends Static<typeof NodeChangeResponse> {}

/** DrainStrategy null ends a drain. */
const drains: Access = {
  ...writes('node:write', 'none'),
  callers: ['client', 'user', 'server'],
  ownNode: true,
};
/** RPC that starts, changes or cancels a node drain. */
export const Node_UpdateDrain = method('Node.UpdateDrain', drains, {
  request: struct('NodeUpdateDrainRequest', {
    NodeID: str,
    DrainStrategy: ptr(DrainStrategy),
    MarkEligible: bool,
    NodeEvent: ptr(NodeEvent),
    Meta: map(str),
    UpdatedAt: int,
    ...writeRequest,
  }),
  reply: NodeChangeResponse,
});
/** RPC that sets whether a node may receive new allocations. */
export const Node_UpdateEligibility = method('Node.UpdateEligibility', writes('node:write', 'none'), {
  request: struct('NodeUpdateEligibilityRequest', {
    NodeID: str,
    Eligibility: str,
    NodeEvent: ptr(NodeEvent),
    UpdatedAt: int,
    ...writeRequest,
  }),
  reply: NodeChangeResponse,
});
/** RPC that removes a client node from the cluster state. */
export const Node_Deregister = method('Node.Deregister', writes('node:write', 'none'), {
  request: struct('NodeDeregisterRequest', { NodeID: str, ...writeRequest }),
  reply: NodeUpdateResponse,
});
/** RPC that removes several client nodes from the cluster state. */
export const Node_BatchDeregister = method('Node.BatchDeregister', writes('node:write', 'none'), {
  request: struct('NodeBatchDeregisterRequest', { NodeIDs: list(str), ...writeRequest }),
  reply: NodeUpdateResponse,
});

const removalFields = {
  /** A name, or a prefix of a node ID or server ID. */
  Machine: str,
  /** If true, nothing changes. */
  DryRun: bool,
} as const;
/** The body of a request to remove a machine. */
export const RemoveMachineBody = struct('RemoveMachineBody', removalFields);
/** RPC that removes a stopped machine: its node, its server membership and its certificates. Not in Nomad. */
export const Node_Remove = method('Node.Remove', manages, {
  request: struct('NodeRemoveRequest', { ...removalFields, ...writeRequest }),
  reply: struct('NodeRemoveResponse', {
    /** Its node ID, or else its server ID. */
    ID: str,
    Name: str,
    /** What the removal does, one line each. */
    Effects: list(str),
    ...writeMeta,
  }),
});
