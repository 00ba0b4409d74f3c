// SPDX-License-Identifier: MPL-2.0
// Sends a user's request to many nodes at once, for data that only nodes store.

import type { RpcMethod } from '@serai/api';
import { isNomadNode } from '#model';
import type { CoreContext } from '../core/context.ts';
import type { ClusterContext } from './context.ts';

/** Maximum number of nodes that one usage request or log search queries at the same time. */
const maxNodesAskedAtOnce = 32;
/** Time for one node to report its usage or logs, in milliseconds. Slower nodes are counted as missing. */
const nodeReportTimeoutMs = 5_000;
/** Time after which a usage request or log search queries no further nodes, in milliseconds. The rest are counted as missing. */
const askNodesTimeoutMs = 10_000;

/** The server's services that are needed to reach any node of the region. */
export type AskNodesContext = CoreContext & Pick<ClusterContext, 'calls' | 'servers'>;

interface NodeRequest<R> {
  /** The user's request, which is repeated to the server that holds a node's connection. */
  readonly method: RpcMethod;
  readonly args: { readonly ViaNodeID: string };
  readonly signal: AbortSignal;
  /** Calls a node that is connected to this server. It must not pass on the caller's token. */
  readonly callNode: (nodeId: string, options: { signal: AbortSignal; timeoutMs: number }) => Promise<R>;
  readonly onReport: (nodeId: string, report: R) => void;
}

/**
 * Requests a report from each node, and skips those that don't respond. A request from another server is limited to the
 * node that it names, and is not forwarded again.
 */
export async function askNodes<R>(
  context: AskNodesContext,
  nodeIds: readonly string[],
  { method, args, signal, callNode, onReport }: NodeRequest<R>,
): Promise<void> {
  const { clock, nodes, servers, calls } = context;
  const options = { signal, timeoutMs: nodeReportTimeoutMs };
  const ask = async (nodeId: string): Promise<R | undefined> => {
    const node = context.store.snapshot().node(nodeId);
    if (!node || node.Status === 'down' || isNomadNode(node)) return undefined;
    if (nodes.established(nodeId) !== undefined) return await callNode(nodeId, options);
    if (args.ViaNodeID !== '') return undefined;
    const peer = await servers.serverConnectedTo(nodeId, signal);
    const forwarded = { ...args, ViaNodeID: nodeId, Forwarded: true, AllowStale: true };
    return (await calls.to(peer).call(method, forwarded as never, options)) as R;
  };
  const queue = nodeIds.filter((id) => args.ViaNodeID === '' || id === args.ViaNodeID).values();
  const untilMs = clock.monotonicMs() + askNodesTimeoutMs;
  const worker = async (): Promise<void> => {
    for (const nodeId of queue) {
      if (signal.aborted || clock.monotonicMs() > untilMs) return;
      const report = await ask(nodeId).catch((error: unknown) =>
        context.log.debug('a node did not respond', { method: method.name, node_id: nodeId, error }),
      );
      if (report) onReport(nodeId, report);
    }
  };
  await Promise.all(Array.from({ length: maxNodesAskedAtOnce }, worker));
}
