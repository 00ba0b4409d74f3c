// SPDX-License-Identifier: MPL-2.0
// Node.*: reads for users, and a client's query for its allocations.

import {
  type Allocation,
  Job,
  make,
  Node,
  Node_GetAllocs,
  Node_GetClientAllocs,
  Node_GetNode,
  Node_List,
  type NodeListStub,
} from '@serai/api';
import { AppError } from '#base';
import { idToken, isNomadNode, paginate, sortedPage } from '#model';
import type { RpcContext } from '#rpc';
import { migrateToken } from '#secrets';
import { credentialNotices, type StateReader, type StateSnapshot } from '#state';
import { nodeVersionProblem } from '../cluster/version-floor.ts';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { checkIdPrefix, query, ReplyCache, totalOf } from '../core/query.ts';
import { idOf, nodeOrders } from '../lists/orders.ts';
import { ClientAllocIndex } from './clients/client-alloc-index.ts';
import { checkClientIndex, claimMigratedNode } from './clients/foreign-node.ts';
import { rejectOldRegistration } from './clients/old-agent.ts';
import { AllocUpdateBatcher } from './clients/update-batcher.ts';
import type { NodeContext } from './context.ts';
import { isNodeAwaited } from './lost-allocs.ts';
import { outdatedContainersEndpoint } from './outdated-containers.ts';

/** Returns the RPC endpoints that read nodes and their allocations. */
export function nodeReadEndpoints(context: NodeContext): readonly Endpoint[] {
  return [
    listEndpoint(context),
    endpoint(Node_GetNode, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.row('nodes', args.NodeID);
        const node = snapshot.node(args.NodeID);
        // Never return the node's secret.
        const value = { Node: node ? { ...node, SecretID: '' } : null };
        return { index: node?.ModifyIndex ?? snapshot.tableIndex('nodes'), value };
      }),
    ),
    endpoint(Node_GetAllocs, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.index('allocs', 'node', args.NodeID);
        const allocs = rpc.guard.filterByCapability(snapshot.allocsByNode(args.NodeID), 'read-job');
        const Allocs = args.BriefJobs ? allocs.map(withBriefJob) : allocs;
        return { index: snapshot.tableIndex('allocs'), value: { Allocs } };
      }),
    ),
    clientAllocsEndpoint(context),
    outdatedContainersEndpoint(context),
  ];
}

/** Reduces an allocation's job to its identity. With whole jobs, a reply grows with the square of a job's groups. */
function withBriefJob(alloc: Allocation): Allocation {
  if (!alloc.Job) return alloc;
  const { ID, Namespace, Type, Version } = alloc.Job;
  return { ...alloc, Job: make(Job, { ID, Namespace, Type, Version }) };
}

function listEndpoint(context: CoreContext): Endpoint {
  const plain = { cache: new ReplyCache(['nodes']), tables: ['nodes'] } as const;
  const withUse = { cache: new ReplyCache(['nodes', 'allocs']), tables: ['nodes', 'allocs'] } as const;
  return endpoint(Node_List, (args, rpc) =>
    query(context, { args, rpc }, (snapshot, watch) => {
      const { cache, tables } = args.Fields?.Allocated || useOrders.has(args.Sort) ? withUse : plain;
      watch.table(...tables);
      const key = JSON.stringify([
        args.Prefix,
        args.Filter,
        args.PerPage,
        args.NextToken,
        args.Reverse,
        args.Sort,
        args.Fields,
      ]);
      const value = cache.get(snapshot, key, () => {
        const nodes = snapshot.nodes(checkIdPrefix(args.Prefix));
        return listNodes(snapshot, nodes, args);
      });
      return { index: snapshot.tableIndex(...tables), value };
    }),
  );
}

/** The sort orders that depend on allocations. */
const useOrders: ReadonlySet<string> = new Set(['memory', 'cpu', 'disk']);

type ListArgs = Args<typeof Node_List>;

/** Returns one page of node list stubs. */
export function listNodes(
  state: StateSnapshot,
  nodes: Iterable<Node>,
  args: Omit<ListArgs, 'Prefix' | 'Sort'> & Partial<Pick<ListArgs, 'Sort'>>,
): { Nodes: readonly NodeListStub[]; NextToken: string; Total?: number } {
  const { Sort: sort = '' } = args;
  const options = {
    perPage: args.PerPage,
    nextToken: args.NextToken,
    filter: args.Filter,
    schema: Node,
    reverse: args.Reverse,
  };
  const page =
    sort === ''
      ? paginate<Node>(nodes, { ...options, tokenizer: idToken })
      : sortedPage<Node>(nodes, { ...options, sort, orders: nodeOrders(state), keyOf: idOf });
  const Nodes = page.items.map((node) => ({
    ...nodeListStub(node, {
      resources: args.Fields?.Resources ?? false,
      os: args.Fields?.OS ?? false,
    }),
    ...(args.Fields?.Allocated ? { Allocated: allocatedOn(state, node.ID) } : {}),
  }));
  return { Nodes, NextToken: page.nextToken, ...totalOf(page) };
}

function allocatedOn(state: StateSnapshot, nodeId: string): NonNullable<NodeListStub['Allocated']> {
  const { use } = state.nodeAllocs(nodeId);
  return { CPU: use.cpuShares, MemoryMB: use.memoryMb, DiskMB: use.diskMb, Allocations: use.allocs };
}

function listedAttributes({ Attributes }: Node): Record<string, string> {
  const version = Attributes?.['serai.version'];
  return {
    'os.name': Attributes?.['os.name'] ?? '',
    ...(version === undefined ? {} : { 'serai.version': version }),
  };
}

/** Returns a node as it appears in lists. */
export function nodeListStub(node: Node, fields: { resources: boolean; os: boolean }): NodeListStub {
  return {
    Address: node.HTTPAddr.replace(/:\d+$/, ''),
    ID: node.ID,
    ...(fields.os ? { Attributes: listedAttributes(node) } : {}),
    Datacenter: node.Datacenter,
    Name: node.Name,
    NodePool: node.NodePool,
    NodeClass: node.NodeClass,
    Version: node.Attributes?.['nomad.version'] ?? '',
    Drain: node.DrainStrategy !== null,
    SchedulingEligibility: node.SchedulingEligibility,
    Status: node.Status,
    StatusDescription: node.StatusDescription,
    Drivers: node.Drivers,
    HostVolumes: node.HostVolumes,
    ...(fields.resources
      ? { NodeResources: node.NodeResources, ReservedResources: node.ReservedResources }
      : {}),
    LastDrain: node.LastDrain,
    CreateIndex: node.CreateIndex,
    ModifyIndex: node.ModifyIndex,
  };
}

/**
 * Returns the tokens for migrating ephemeral disks directly between nodes, which is needed if either runs Nomad. Two Serai
 * clients migrate through the servers.
 */
function migrateTokens(state: StateReader, node: Node, heirs: Iterable<string>): Record<string, string> {
  const tokens: Record<string, string> = {};
  for (const id of heirs) {
    const previous = state.alloc(state.alloc(id)?.PreviousAllocation ?? '');
    const from = previous && previous.NodeID !== node.ID ? state.node(previous.NodeID) : undefined;
    if (previous && from && (isNomadNode(from) || isNomadNode(node)))
      tokens[id] = migrateToken(previous.ID, from.SecretID);
  }
  return tokens;
}

/** Passes a Map to the encoder as is. As property names, a million IDs would all be interned by V8. */
function recordFor<T>({ origin }: RpcContext, entries: ReadonlyMap<string, T>): Readonly<Record<string, T>> {
  return origin === 'local' ? Object.fromEntries(entries) : (entries as unknown as Record<string, T>);
}

/** Serves the IDs of the allocations that a client should run, each with the index of its last server-side change. */
function clientAllocsEndpoint(context: NodeContext): Endpoint {
  const assigned = new ClientAllocIndex(context);
  const batcher = new AllocUpdateBatcher(context);
  return endpoint(Node_GetClientAllocs, async (args, rpc) => {
    if (args.NodeID === '') throw new AppError('invalid', 'missing node ID', { status: 500 });
    await claimMigratedNode(context, args.NodeID, args.SecretID);
    const known = context.store.snapshot().node(args.NodeID);
    if (known?.SecretID === args.SecretID && !nodeVersionProblem(known))
      context.heartbeats.heard(args.NodeID);
    // A follower that only lags must not be taken for a restored state: the client would stop its newest allocations.
    if (args.MinQueryIndex > context.store.snapshot().index) await context.servers.caughtUp(rpc.signal);
    const isRewound = checkClientIndex(context.store.snapshot(), {
      nodeId: args.NodeID,
      minIndex: args.MinQueryIndex,
      clusterId: rpc.peer?.certified?.clusterId,
    });
    const MinQueryIndex = isRewound ? 0 : args.MinQueryIndex;
    await batcher.delay(args.NodeID, MinQueryIndex);
    return query(context, { args: { ...args, MinQueryIndex }, rpc }, (snapshot, watch) => {
      watch.assigned(args.NodeID).row('nodes', args.NodeID).table('rootKeys');
      const node = snapshot.node(args.NodeID);
      // An empty list would make the client stop its tasks, so it must register first.
      if (!node) throw new AppError('not-found', 'node not found', { status: 500 });
      if (node.SecretID !== args.SecretID) {
        throw new AppError('denied', 'node secret ID does not match', { status: 500 });
      }
      rejectOldRegistration(node);
      rpc.bindNode(args.NodeID);
      // The list would stop allocations that the node's next heartbeat resumes. A client ignores one with its own index.
      const isWithheld = isNodeAwaited(snapshot, node);
      if (isWithheld && MinQueryIndex === 0)
        throw new AppError('conflict', `node is ${node.Status}: it must send a heartbeat first`, {
          status: 500,
        });
      return {
        index: isWithheld
          ? MinQueryIndex
          : Math.max(1, node.CreateIndex, assigned.indexOf(args.NodeID), snapshot.tableIndex('rootKeys')),
        get value() {
          return {
            Allocs: recordFor(rpc, assigned.listOf(node.ID)),
            MigrateTokens: migrateTokens(snapshot, node, assigned.diskMigrationsOf(node.ID)),
            ...(assigned.isRestoredSince(args.MinQueryIndex) && { Restored: true }),
            ...credentialNotices(snapshot),
          };
        },
      };
    });
  });
}
