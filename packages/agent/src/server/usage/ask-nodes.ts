// SPDX-License-Identifier: MPL-2.0
// Requests recorded usage from many nodes at once.

import { ClientUsage_Read, make, type ReplyOf, type RequestOf, type RpcMethod } from '@serai/api';
import { type AskNodesContext, askNodes } from '../cluster/ask-nodes.ts';

/** What one node reports about its recorded usage. */
export type NodeUsageReport = Pick<ReplyOf<typeof ClientUsage_Read>, 'Points' | 'Tasks' | 'Rows'>;

/** What to request from each node, by node ID. */
export type NodeUsageQueries = ReadonlyMap<string, Partial<RequestOf<typeof ClientUsage_Read>>>;

/** A user's usage request, which is repeated to the server that holds a node's connection. */
interface UsageCall {
  readonly method: RpcMethod;
  readonly args: { readonly ViaNodeID: string };
  readonly signal: AbortSignal;
}

/**
 * Returns the usage reports of the nodes that responded, by node ID. The caller's token never reaches a node. A request
 * from another server is limited to the node that it names, and is not forwarded again.
 */
export async function askNodesForUsage(
  context: AskNodesContext,
  queries: NodeUsageQueries,
  { method, args, signal }: UsageCall,
): Promise<ReadonlyMap<string, NodeUsageReport>> {
  const reports = new Map<string, NodeUsageReport>();
  await askNodes<NodeUsageReport>(context, [...queries.keys()], {
    method,
    args,
    signal,
    callNode: (nodeId, options) => {
      const query = make(ClientUsage_Read.request, {
        ...queries.get(nodeId),
        Region: context.options.region,
      });
      return context.nodes.callNode(nodeId, ClientUsage_Read, query, options);
    },
    onReport: (nodeId, report) => reports.set(nodeId, report),
  });
  return reports;
}
