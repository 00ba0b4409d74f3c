// SPDX-License-Identifier: MPL-2.0
// Calls a CSI plugin's controller on any node that runs a healthy one.

import { make, type RpcMethod } from '@serai/api';
import { AppError } from '#base';
import { hasCsiController } from '#model';
import { hasReason } from '#rpc';
import { isMutedCluster } from '#state';
import { callNode } from '../../cluster/to-node.ts';
import type { Args, Reply } from '../../core/endpoint.ts';
import type { VolumeContext } from '../context.ts';

/** Maximum number of CSI controllers tried for one call while they are unreachable. After that, the call fails. */
const maxControllers = 3;

/**
 * The pair of RPC methods for one CSI controller operation: `from` is called on a server, which forwards it as `to` to
 * a client that runs the controller plugin.
 */
export interface ControllerCall<M extends RpcMethod> {
  readonly from: M;
  readonly to: RpcMethod;
}

/** Calls a random healthy controller of a CSI plugin. @throws AppError `unavailable` if there is none, or the plugin's error */
export async function callCsiController<M extends RpcMethod>(
  context: VolumeContext,
  { from, to }: ControllerCall<M>,
  of: { readonly pluginId: string; readonly args: Partial<Args<M>>; readonly signal: AbortSignal },
): Promise<Reply<M>> {
  if (isMutedCluster(context.store.snapshot()))
    throw new AppError(
      'conflict',
      "a trial restore calls no CSI controller, which would detach the original cluster's volumes",
    );

  const nodes = context.store
    .snapshot()
    .byIndex('nodes', 'csi', 'yes')
    .filter((node) => hasCsiController(node, of.pluginId));
  let failure = new AppError(
    'unavailable',
    `CSI plugin ${JSON.stringify(of.pluginId)} has no healthy controller: see "serai plugin status ${of.pluginId}"`,
  );

  const first = context.random.int(Math.max(1, nodes.length));
  for (const node of [...nodes.slice(first), ...nodes.slice(0, first)].slice(0, maxControllers)) {
    const args = make(from.request, {
      ...of.args,
      ControllerNodeID: node.ID,
      PluginID: of.pluginId,
      Region: context.options.region,
    } as object) as object;
    const call = { nodeId: node.ID, from, to, args, rpc: { signal: of.signal } };
    try {
      return (await callNode(context, call)) as Reply<M>;
    } catch (error) {
      failure = AppError.from(error);
      // An error from the plugin is final. After any other, the next controller may be reachable.
      if (hasReason(failure, 'csi-plugin-failed') || of.signal.aborted) break;
    }
  }
  throw failure;
}
