// SPDX-License-Identifier: MPL-2.0
// Namespace.* and NodePool.*: RPCs for namespaces and node pools.

import { Namespace, NodePool } from '../objects/node.ts';
import {
  globalManagementWrite,
  lists,
  reads,
  readsShared,
  readsWithClients,
  writes,
} from '../permissions/access.ts';
import { allOf } from '../permissions/requirement.ts';
import { bool, list, opt, ptr, str, struct } from '../schema.ts';
import { JobListResponse, JobStubFields } from './job.ts';
import { GenericRequest, GenericResponse, method, queryMeta, queryOptions, writeRequest } from './method.ts';
import { NodeListResponse, NodeStubFields } from './node.ts';

const ByName = struct('SpecificRequest', { Name: str, ...queryOptions });

/** RPC that lists namespaces. */
export const Namespace_ListNamespaces = method(
  'Namespace.ListNamespaces',
  { ...reads('any', 'list'), namespace: 'object' },
  {
    request: GenericRequest,
    reply: struct('NamespaceListResponse', { Namespaces: list(Namespace), ...queryMeta }),
  },
);
/** RPC that returns one namespace. */
export const Namespace_GetNamespace = method(
  'Namespace.GetNamespace',
  { ...reads('any'), namespace: 'object' },
  {
    request: ByName,
    reply: struct('SingleNamespaceResponse', { Namespace: ptr(Namespace), ...queryMeta }),
  },
);
/** RPC that creates or updates namespaces. */
export const Namespace_UpsertNamespaces = method('Namespace.UpsertNamespaces', globalManagementWrite, {
  request: struct('NamespaceUpsertRequest', { Namespaces: list(Namespace), ...writeRequest }),
  reply: GenericResponse,
});
/** Deletes namespaces by name. */
export const Namespace_DeleteNamespaces = method('Namespace.DeleteNamespaces', globalManagementWrite, {
  request: struct('NamespaceDeleteRequest', {
    Namespaces: list(str),
    Cascade: opt(bool),
    /** Whether to remove what refers to an unused namespace, as a cascade does. */
    References: opt(bool),
    ...writeRequest,
  }),
  reply: GenericResponse,
});
/** RPC that lists node pools. */
export const NodePool_List = method('NodePool.List', readsShared('node_pool:read', 'list'), {
  request: GenericRequest,
  reply: struct('NodePoolListResponse', { NodePools: list(NodePool), ...queryMeta }),
});
/** RPC that returns one node pool. */
export const NodePool_GetNodePool = method(
  'NodePool.GetNodePool',
  readsWithClients(readsShared('node_pool:read')),
  {
    request: ByName,
    reply: struct('SingleNodePoolResponse', { NodePool: ptr(NodePool), ...queryMeta }),
  },
);
/** RPC that creates or updates node pools. */
export const NodePool_UpsertNodePools = method(
  'NodePool.UpsertNodePools',
  { ...writes('node_pool:write', 'none'), global: 'always' },
  {
    request: struct('NodePoolUpsertRequest', { NodePools: list(NodePool), ...writeRequest }),
    reply: GenericResponse,
  },
);
/** RPC that deletes node pools. */
export const NodePool_DeleteNodePools = method(
  'NodePool.DeleteNodePools',
  { ...writes('node_pool:delete', 'none'), global: 'always' },
  {
    request: struct('NodePoolDeleteRequest', { Names: list(str), ...writeRequest }),
    reply: GenericResponse,
  },
);
/** Lists the jobs in a node pool. The namespace `*` selects all namespaces. */
export const NodePool_ListJobs = method('NodePool.ListJobs', lists(allOf('list-jobs', 'node_pool:read')), {
  request: struct('NodePoolJobsRequest', { Name: str, Fields: ptr(JobStubFields), ...queryOptions }),
  reply: JobListResponse,
});
/** RPC that lists the nodes in a node pool. */
export const NodePool_ListNodes = method(
  'NodePool.ListNodes',
  readsShared(allOf('node:read', 'node_pool:read'), 'list'),
  {
    request: struct('NodePoolNodesRequest', { Name: str, Fields: ptr(NodeStubFields), ...queryOptions }),
    reply: NodeListResponse,
  },
);
