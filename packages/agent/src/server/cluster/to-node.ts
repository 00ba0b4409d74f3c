// SPDX-License-Identifier: MPL-2.0
// Calls that a node answers: over its connection to this server, or through the server that has it.

import type { RpcMethod, StreamMethod } from '@serai/api';
import { AppError } from '#base';
import { isNomadNode } from '#model';
import type { RpcContext, RpcStream } from '#rpc';
import type { CoreContext } from '../core/context.ts';
import type { ClusterContext } from './context.ts';

type Context = CoreContext & Pick<ClusterContext, 'calls' | 'servers'>;

export interface NodeCall<M> {
  readonly nodeId: string;
  /** as servers are asked */
  readonly from: M;
  /** as the node is asked */
  readonly to: M;
  readonly args: object;
  readonly rpc: Pick<RpcContext, 'signal'>;
}

export async function callNode(context: Context, call: NodeCall<RpcMethod>): Promise<unknown> {
  const { nodeId, from, to, args, rpc } = call;
  const { signal } = rpc;
  if (isHere(context, call))
    return await context.nodes.callNode(nodeId, to, withoutToken(context, nodeId, args), { signal });
  const peer = await context.servers.holderOf(nodeId, signal);
  return await context.calls.to(peer).call(from, { ...args, Forwarded: true } as never, { signal });
}

export async function streamNode(context: Context, call: NodeCall<StreamMethod>): Promise<RpcStream> {
  const { nodeId, from, to, args, rpc } = call;
  const { signal } = rpc;
  if (isHere(context, call))
    return await context.nodes.streamNode(nodeId, to, withoutToken(context, nodeId, args), { signal });
  const peer = await context.servers.holderOf(nodeId, signal);
  return await context.calls.to(peer).stream(from, { ...args, Forwarded: true }, { signal });
}

/**
 * The caller's rights were looked at here. A node that somebody has taken over must not learn the tokens of those who look
 * at its tasks. Only Nomad's own clients ask for them again.
 */
function withoutToken(context: Context, nodeId: string, args: object): Record<string, unknown> {
  const isNomad = isNomadNode(context.store.snapshot().node(nodeId) ?? { Attributes: null });
  return isNomad || !('AuthToken' in args) ? { ...args } : { ...args, AuthToken: '' };
}

/** Who was sent here by another server is not sent on. @throws AppError `not-found` */
function isHere(context: Context, { nodeId, args }: Pick<NodeCall<unknown>, 'nodeId' | 'args'>): boolean {
  if (context.nodes.established(nodeId) !== undefined) return true;
  const { Forwarded: forwarded = false } = args as { readonly Forwarded?: boolean };
  if (forwarded) throw new AppError('not-found', 'No path to node', { context: { nodeId } });
  return false;
}
