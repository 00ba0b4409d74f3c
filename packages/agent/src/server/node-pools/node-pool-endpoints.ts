// SPDX-License-Identifier: MPL-2.0
// NodePool.*: reads, writes, and what is in a pool.

import {
  NodePool,
  NodePool_DeleteNodePools,
  NodePool_GetNodePool,
  NodePool_List,
  NodePool_ListJobs,
  NodePool_ListNodes,
  NodePool_UpsertNodePools,
} from '@serai/api';
import type { Action } from '#acl';
import { AppError } from '#base';
import { allNodesPool, formatErrors, nameToken, paginate, validateNodePool } from '#model';
import { deleteNodePools, upsertNodePools } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { contentHash } from '../core/content-hash.ts';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import { listJobs } from '../jobs/job-reads.ts';
import { requireBatch } from '../namespaces/namespace-endpoints.ts';
import { listNodes } from '../nodes/node-reads.ts';

const toRead = (name: string): Action => ({ on: 'node-pool', name, capability: 'read' });

/** Returns the RPC endpoints that read and write node pools and list their jobs and nodes. */
export function nodePoolEndpoints(context: CoreContext): readonly Endpoint[] {
  return [
    listEndpoint(context),
    endpoint(NodePool_GetNodePool, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        rpc.guard.demand(toRead(args.Name));
        watch.row('nodePools', args.Name);
        const found = snapshot.nodePool(args.Name) ?? null;
        return {
          index: found?.ModifyIndex ?? snapshot.tableIndex('nodePools'),
          value: { NodePool: found },
        };
      }),
    ),
    endpoint(NodePool_UpsertNodePools, (args, rpc) => upsert(context, args, rpc.guard)),
    endpoint(NodePool_DeleteNodePools, (args, rpc) => remove(context, args, rpc.guard)),
    ...memberEndpoints(context),
  ];
}

function listEndpoint(context: CoreContext): Endpoint {
  return endpoint(NodePool_List, (args, rpc) =>
    query(context, { args, rpc }, (snapshot, watch) => {
      watch.table('nodePools');
      const page = paginate<NodePool>(snapshot.nodePools(args.Prefix), {
        perPage: args.PerPage,
        nextToken: args.NextToken,
        filter: args.Filter,
        schema: NodePool,
        reverse: args.Reverse,
        tokenizer: nameToken,
        include: ({ Name }) => rpc.guard.allows(toRead(Name)),
      });
      const value = { NodePools: page.items, NextToken: page.nextToken };
      return { index: snapshot.tableIndex('nodePools'), value };
    }),
  );
}

/** Endpoints that list a node pool's contents. The list is empty for an unknown pool. */
function memberEndpoints(context: CoreContext): readonly Endpoint[] {
  return [
    endpoint(NodePool_ListJobs, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        rpc.guard.demand(toRead(args.Name));
        watch.table('jobs', 'jobSummaries').row('nodePools', args.Name);
        const visible = rpc.guard.listFilter();
        const value = listJobs(snapshot, args, (job) => job.NodePool === args.Name && visible(job));
        return { index: snapshot.tableIndex('jobs', 'jobSummaries'), value };
      }),
    ),
    endpoint(NodePool_ListNodes, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        rpc.guard.demand(toRead(args.Name));
        watch.table('nodes').row('nodePools', args.Name);
        const every = args.Name === allNodesPool;
        const value = listNodes(snapshot, every ? snapshot.nodes() : snapshot.nodesInPool(args.Name), args);
        return { index: snapshot.tableIndex('nodes'), value };
      }),
    ),
  ];
}

async function upsert(
  context: CoreContext,
  args: Args<typeof NodePool_UpsertNodePools>,
  guard: AccessGuard,
): Promise<Reply<typeof NodePool_UpsertNodePools>> {
  for (const { Name: name } of args.NodePools ?? [])
    guard.demand({ on: 'node-pool', name, capability: 'write' });
  const pools = requireBatch(args.NodePools ?? [], 'node pool', 'upsert').map(admitted);
  const { index } = await context.writes.write('upsert node pools', (tx) => upsertNodePools(tx, pools));
  return { Index: index };
}

function admitted(pool: NodePool): NodePool {
  const errors = validateNodePool(pool);
  if (errors.length === 0) return { ...pool, Hash: contentHash(pool) };
  throw new AppError('invalid', `invalid node pool ${JSON.stringify(pool.Name)}: ${formatErrors(errors)}`);
}

async function remove(
  context: CoreContext,
  args: Args<typeof NodePool_DeleteNodePools>,
  guard: AccessGuard,
): Promise<Reply<typeof NodePool_DeleteNodePools>> {
  for (const name of args.Names ?? []) guard.demand({ on: 'node-pool', name, capability: 'delete' });
  const names = requireBatch(args.Names ?? [], 'node pool', 'delete');
  if (names.includes('')) throw new AppError('invalid', 'node pool name is empty');
  const { index } = await context.writes.write('delete node pools', (tx) =>
    deleteNodePools(tx, names, context.options.region),
  );
  return { Index: index };
}
