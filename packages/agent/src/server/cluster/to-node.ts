// SPDX-License-Identifier: MPL-2.0
// Calls a client node over its connection to this server, or through the server that holds it.

import { CallSource, make, type RpcMethod, type StreamMethod } from '@serai/api';
import { AppError } from '#base';
import { isNomadNode } from '#model';
import type { RpcContext, RpcStream } from '#rpc';
import type { CoreContext } from '../core/context.ts';
import type { ClusterContext } from './context.ts';

type Context = CoreContext & Pick<ClusterContext, 'calls' | 'servers'>;

/** An RPC call to deliver to a client node. */
interface NodeCall<M> {
  readonly nodeId: string;
  /** The method to call on another server. */
  readonly from: M;
  /** The method to call on the node. */
  readonly to: M;
  readonly args: object;
  readonly rpc: Pick<RpcContext, 'signal'>;
}

/** Calls a method on a node, directly or through the server that holds its connection. */
export async function callNode(context: Context, call: NodeCall<RpcMethod>): Promise<unknown> {
  const { nodeId, from, to, args, rpc } = call;
  const { signal } = rpc;
  if (isHere(context, call))
    return await context.nodes.callNode(nodeId, to, withoutToken(context, nodeId, args), { signal });
  const peer = await context.servers.serverConnectedTo(nodeId, signal);
  return await context.calls.to(peer).call(from, passedOn(args) as never, { signal });
}

/** Opens a stream to a node, directly or through the server that holds its connection. */
export async function streamNode(context: Context, call: NodeCall<StreamMethod>): Promise<RpcStream> {
  const { nodeId, from, to, args, rpc } = call;
  const { signal } = rpc;
  if (isHere(context, call))
    return await context.nodes.streamNode(nodeId, to, withoutToken(context, nodeId, args), { signal });
  const peer = await context.servers.serverConnectedTo(nodeId, signal);
  return await context.calls.to(peer).stream(from, passedOn(args), { signal });
}

/** Returns the arguments for the server that holds the node's connection, which must not record the call again. */
const passedOn = (args: object): Record<string, unknown> => ({
  ...args,
  Forwarded: true,
  Via: make(CallSource, { IsRecorded: true }),
});

/**
 * Removes the caller's token, which was already checked, so that a compromised node can't collect tokens. Nomad clients
 * keep it because they check it again.
 */
function withoutToken(context: Context, nodeId: string, args: object): Record<string, unknown> {
  const isNomad = isNomadNode(context.store.snapshot().node(nodeId));
  return isNomad || !('AuthToken' in args) ? { ...args } : { ...args, AuthToken: '' };
}

/** Whether the node is connected to this server. A call is forwarded at most once. @throws AppError `not-found` */
function isHere(context: Context, { nodeId, args }: Pick<NodeCall<unknown>, 'nodeId' | 'args'>): boolean {
  if (context.nodes.established(nodeId) !== undefined) return true;
  const { Forwarded: forwarded = false } = args as { readonly Forwarded?: boolean };
  if (forwarded) throw new AppError('not-found', 'No path to node', { context: { nodeId } });
  return false;
}
