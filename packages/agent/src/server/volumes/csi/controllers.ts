// SPDX-License-Identifier: MPL-2.0
// Asks a controller of a plugin, on whichever node one answers.

import { make, type RpcMethod } from '@serai/api';
import { AppError } from '#base';
import { hasCsiController } from '#model';
import { hasReason } from '#rpc';
import { callNode } from '../../cluster/to-node.ts';
import type { Args, Reply } from '../../core/endpoint.ts';
import type { VolumeContext } from '../context.ts';

/** Controllers that are asked when one can't be reached. */
const maxControllers = 3;

/** As servers call it, and as the node does. */
export interface ControllerCall<M extends RpcMethod> {
  readonly from: M;
  readonly to: RpcMethod;
}

/** @throws AppError `unavailable` without a healthy controller; else what the plugin says */
export async function askController<M extends RpcMethod>(
  context: VolumeContext,
  { from, to }: ControllerCall<M>,
  of: { readonly pluginId: string; readonly args: Partial<Args<M>>; readonly signal: AbortSignal },
): Promise<Reply<M>> {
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
    try {
      return (await callNode(context, {
        nodeId: node.ID,
        from,
        to,
        args,
        rpc: { signal: of.signal },
      })) as Reply<M>;
    } catch (error) {
      failure = AppError.from(error);
      // What the plugin says counts. Another one may be reached where this one can't.
      if (hasReason(failure, 'csi-plugin-failed') || of.signal.aborted) break;
    }
  }
  throw failure;
}
