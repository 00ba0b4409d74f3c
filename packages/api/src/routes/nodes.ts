// SPDX-License-Identifier: MPL-2.0
// Routes of nodes, node pools and namespaces.

import { Allocation } from '../objects/allocation.ts';
import { JobListStub } from '../objects/job.ts';
import { Namespace, Node, NodeListStub, NodePool } from '../objects/node.ts';
import {
  Namespace_DeleteNamespaces,
  Namespace_GetNamespace,
  Namespace_ListNamespaces,
  Namespace_UpsertNamespaces,
  NodePool_DeleteNodePools,
  NodePool_GetNodePool,
  NodePool_List,
  NodePool_ListJobs,
  NodePool_ListNodes,
  NodePool_UpsertNodePools,
} from '../rpc/namespace.ts';
import {
  ACL_CreateClientIntroductionToken,
  Node_Deregister,
  Node_Evaluate,
  Node_GetAllocs,
  Node_GetNode,
  Node_List,
  Node_Remove,
  Node_UpdateDrain,
  Node_UpdateEligibility,
  NodeChangeResponse,
  NodeUpdateResponse,
  RemoveMachineBody,
} from '../rpc/node.ts';
import { bool, duration, list, map, ptr, str, struct } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found, listed } from './forward.ts';
import { flag, text } from './query.ts';
import { body, json, remove, smallBodyBytes } from './route.ts';

/** A node as the HTTP API returns it: without its secret, and with the `Drain` field that older tools read. */
export const NodeResponse = struct('Node', { ...Node.fields, Drain: bool });

/**
 * Body of a node drain request. Deadline is in nanoseconds: 0 means none, and a negative value forces the drain. A null
 * DrainSpec ends the drain.
 */
export const NodeDrainBody = struct('', {
  NodeID: str,
  DrainSpec: ptr(struct('DrainSpec', { Deadline: duration, IgnoreSystemJobs: bool })),
  MarkEligible: bool,
  Meta: map(str),
});
/** Request body that sets whether a node may receive new allocations. */
export const NodeEligibilityBody = struct('', { NodeID: str, Eligibility: str });

/** Request body that creates an introduction token, a signed credential with which a new client node registers. */
export const NodeIntroductionBody = struct('', { TTL: duration, NodeName: str, NodePool: str });

/** HTTP route declarations for inspecting and managing client nodes. */
export const nodeRoutes = routeGroup('nodes', {
  list: route({
    by: Node_List,
    path: '/v1/nodes',
    query: { resources: flag, os: flag, allocated: flag, sort: text },
    response: json(list(NodeListStub)),
    blocking: true,
    paginated: true,
  }),
  get: route({
    by: Node_GetNode,
    path: '/v1/node/:id',
    response: json(NodeResponse),
    blocking: true,
  }),
  introduce: forward({
    by: ACL_CreateClientIntroductionToken,
    path: '/v1/acl/identity/client-introduction-token',
    request: body(NodeIntroductionBody),
    response: json(struct('ACLCreateClientIntroductionTokenResponse', { JWT: str })),
    security: { audit: 'critical' },
    args: ({ body }) => body,
    result: (reply) => ({ JWT: reply.JWT }),
  }),
  allocations: route({
    by: Node_GetAllocs,
    path: '/v1/node/:id/allocations',
    query: { brief_jobs: flag },
    response: json(list(Allocation)),
    blocking: true,
  }),
  evaluate: forward({
    by: Node_Evaluate,
    path: '/v1/node/:id/evaluate',
    response: json(NodeUpdateResponse),
    security: { bodyLimitBytes: smallBodyBytes },
    args: ({ params }) => ({ NodeID: params.id }),
    meta: 'index',
  }),
  drain: route({
    by: Node_UpdateDrain,
    path: '/v1/node/:id/drain',
    request: body(NodeDrainBody),
    response: json(NodeChangeResponse),
  }),
  eligibility: route({
    by: Node_UpdateEligibility,
    path: '/v1/node/:id/eligibility',
    request: body(NodeEligibilityBody),
    response: json(NodeChangeResponse),
  }),
  purge: forward({
    by: Node_Deregister,
    path: '/v1/node/:id/purge',
    response: json(NodeUpdateResponse),
    security: { bodyLimitBytes: smallBodyBytes },
    args: ({ params }) => ({ NodeID: params.id }),
    meta: 'index',
  }),
  removeMachine: forward({
    by: Node_Remove,
    path: '/v1/nodes/remove',
    request: body(RemoveMachineBody),
    response: json(Node_Remove.reply),
    args: ({ body }) => body,
  }),
});

/** HTTP route declarations for managing node pools. */
export const nodePoolRoutes = routeGroup('node-pools', {
  list: route({
    by: NodePool_List,
    path: '/v1/node/pools',
    response: json(list(NodePool)),
    blocking: true,
    paginated: true,
  }),
  get: route({
    by: NodePool_GetNodePool,
    path: '/v1/node/pool/:name',
    response: json(NodePool),
    blocking: true,
  }),
  nodes: route({
    by: NodePool_ListNodes,
    path: '/v1/node/pool/:name/nodes',
    query: { resources: flag, os: flag },
    response: json(list(NodeListStub)),
    blocking: true,
    paginated: true,
  }),
  jobs: route({
    by: NodePool_ListJobs,
    path: '/v1/node/pool/:name/jobs',
    query: { meta: flag },
    response: json(list(JobListStub)),
    blocking: true,
    paginated: true,
  }),
  create: route({ by: NodePool_UpsertNodePools, path: '/v1/node/pools', request: body(NodePool) }),
  put: route({ by: NodePool_UpsertNodePools, path: '/v1/node/pool/:name', request: body(NodePool) }),
  delete: forward({
    by: NodePool_DeleteNodePools,
    methods: remove,
    path: '/v1/node/pool/:name',
    args: ({ params }) => ({ Names: [params.name] }),
  }),
});

/** HTTP route declarations for managing namespaces. */
export const namespaceRoutes = routeGroup('namespaces', {
  list: forward({
    by: Namespace_ListNamespaces,
    path: '/v1/namespaces',
    response: json(list(Namespace)),
    blocking: true,
    result: (reply) => listed(reply.Namespaces),
  }),
  get: forward({
    by: Namespace_GetNamespace,
    path: '/v1/namespace/:name',
    response: json(Namespace),
    blocking: true,
    args: ({ params }) => ({ Name: params.name }),
    result: (reply) => found(reply.Namespace, 'Namespace not found'),
  }),
  create: route({
    by: Namespace_UpsertNamespaces,
    path: '/v1/namespace',
    request: body(Namespace),
    security: { audit: 'critical' },
  }),
  put: route({
    by: Namespace_UpsertNamespaces,
    path: '/v1/namespace/:name',
    request: body(Namespace),
    security: { audit: 'critical' },
  }),
  delete: forward({
    by: Namespace_DeleteNamespaces,
    methods: remove,
    path: '/v1/namespace/:name',
    query: { cascade: flag, references: flag },
    security: { audit: 'critical' },
    args: ({ params, query }) => ({
      Namespaces: [params.name],
      Cascade: query.cascade,
      References: query.references,
    }),
  }),
});
