// SPDX-License-Identifier: MPL-2.0
// Requests recorded usage from many nodes at once.

import { ClientUsage_Read, make, type ReplyOf, type RequestOf, type RpcMethod } from '@serai/api';
import { isNomadNode } from '#model';
import type { ClusterContext } from '../cluster/context.ts';
import type { CoreContext } from '../core/context.ts';

/** Maximum number of nodes that one usage request queries at the same time. */
const maxUsageNodesAtOnce = 32;
/** Time for one node to report its usage, in milliseconds. Slower nodes are counted as missing. */
const nodeUsageTimeoutMs = 5_000;
/** Time after which a usage request queries no further nodes, in milliseconds. The rest are counted as missing. */
const usageRequestTimeoutMs = 10_000;

/** The server's services that the usage history endpoints need to reach nodes. */
export type UsageContext = CoreContext & Pick<ClusterContext, 'calls' | 'servers'>;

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
  context: UsageContext,
  queries: NodeUsageQueries,
  { method, args, signal }: UsageCall,
): Promise<ReadonlyMap<string, NodeUsageReport>> {
  const { clock, nodes, servers, calls } = context;
  const options = { signal, timeoutMs: nodeUsageTimeoutMs };
  const ask = async (nodeId: string): Promise<NodeUsageReport | undefined> => {
    const node = context.store.snapshot().node(nodeId);
    if (!node || node.Status === 'down' || isNomadNode(node)) return undefined;
    if (nodes.established(nodeId) !== undefined) {
      const query = make(ClientUsage_Read.request, {
        ...queries.get(nodeId),
        Region: context.options.region,
      });
      return await nodes.callNode(nodeId, ClientUsage_Read, query, options);
    }
    if (args.ViaNodeID !== '') return undefined;
    const peer = await servers.serverConnectedTo(nodeId, signal);
    const forwarded = { ...args, ViaNodeID: nodeId, Forwarded: true, AllowStale: true };
    return (await calls.to(peer).call(method, forwarded as never, options)) as NodeUsageReport;
  };
  const reports = new Map<string, NodeUsageReport>();
  const queue = [...queries.keys()].filter((id) => args.ViaNodeID === '' || id === args.ViaNodeID).values();
  const untilMs = clock.monotonicMs() + usageRequestTimeoutMs;
  const worker = async (): Promise<void> => {
    for (const nodeId of queue) {
      if (signal.aborted || clock.monotonicMs() > untilMs) return;
      const report = await ask(nodeId).catch((error: unknown) =>
        context.log.debug('a node did not report its usage', { node_id: nodeId, error }),
      );
      if (report) reports.set(nodeId, report);
    }
  };
  await Promise.all(Array.from({ length: maxUsageNodesAtOnce }, worker));
  return reports;
}
