// SPDX-License-Identifier: MPL-2.0
import {
  type NodePool,
  NodePool_GetNodePool,
  NodePool_List,
  NodePool_ListJobs,
  NodePool_ListNodes,
  NodePool_UpsertNodePools,
  type QueryOptions,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import { nodeIdentityTtlNs } from '#model';
import type { RpcCaller } from '#rpc';
import type { Call, HandlersOf } from '../request/call.ts';
import { empty, type Outcome } from '../response/outcome.ts';
import { found, listed } from './found.ts';

/** Stored pools omit the default identity TTL, which Nomad's API reports. */
const withDefaults = (pool: NodePool): NodePool => ({ ...pool, NodeIdentityTTL: nodeIdentityTtlNs(pool) });

/** HTTP handlers for node pools. */
export const nodePoolHandlers: HandlersOf<typeof routes.nodePools> = {
  list: async (call) => {
    const reply = await call.services.rpc.call(NodePool_List, call.read(), call);
    return listed(reply.NodePools?.map(withDefaults) ?? null, reply);
  },

  get: async (call) => {
    const args = { ...call.read(), Name: call.params.name };
    const reply = await call.services.rpc.call(NodePool_GetNodePool, args, call);
    return found(reply.NodePool && withDefaults(reply.NodePool), reply, 'node pool not found');
  },

  nodes: async (call) => {
    const { resources, os } = call.query;
    const Fields = resources || os ? { Resources: resources, OS: os } : null;
    const read = await inPool(call, call.read());
    const reply = await call.services.rpc.call(NodePool_ListNodes, { ...read, Fields }, call);
    return listed(reply.Nodes, reply);
  },

  jobs: async (call) => {
    const Fields = call.query.meta ? { Meta: true } : null;
    const read = await inPool(call, call.read());
    const reply = await call.services.rpc.call(NodePool_ListJobs, { ...read, Fields }, call);
    return listed(reply.Jobs, reply);
  },

  create: (call) => put(call, undefined),
  put: (call) => put(call, call.params.name),
};

async function put(
  call: Pick<Call, 'write' | 'services' | 'signal'> & { readonly body: NodePool },
  pathName: string | undefined,
): Promise<Outcome> {
  if (pathName !== undefined && call.body.Name !== pathName)
    throw new AppError('invalid', 'Node pool name does not match request path');
  const args = { ...call.write(), NodePools: [call.body] };
  const { Index } = await call.services.rpc.call(NodePool_UpsertNodePools, args, call);
  return empty({ Index });
}

interface PoolCall {
  readonly params: { readonly name: string };
  readonly services: { readonly rpc: RpcCaller };
  readonly signal: AbortSignal;
}

/** Returns the query options for listing a node pool's contents. The pool must exist. */
async function inPool(call: PoolCall, read: QueryOptions): Promise<QueryOptions & { readonly Name: string }> {
  const { name: Name } = call.params;
  if (read.Prefix !== '') throw new AppError('invalid', 'prefix not allowed for a node pool');
  const once = { ...read, MinQueryIndex: 0, Filter: '', PerPage: 0, NextToken: '', Name };
  const { NodePool: pool } = await call.services.rpc.call(NodePool_GetNodePool, once, call);
  if (!pool) throw new AppError('not-found', 'node pool not found');
  return { ...read, Name };
}
