// SPDX-License-Identifier: MPL-2.0

import { NodeMeta_Apply, NodeMeta_Read, type ReplyOf } from '@serai/api';
import type { Router } from '#rpc';
import type { DynamicMeta } from '../node/dynamic-meta.ts';
import type { Timed } from './timed.ts';

/** Registers the `NodeMeta.*` endpoints, which read and set dynamic node metadata. */
export function registerNodeMeta(
  router: Router,
  deps: {
    readonly timed: Timed;
    readonly checkNode: (nodeId: string) => void;
    readonly instance: string;
    readonly meta: () => DynamicMeta;
    readonly onChange: () => void;
  },
): void {
  const { timed } = deps;
  const current = (): ReplyOf<typeof NodeMeta_Apply> => {
    const { merged, dynamic, fixed } = deps.meta();
    return { Meta: merged, Dynamic: dynamic, Static: fixed };
  };
  router
    .handle(NodeMeta_Apply, ({ NodeID, Meta }) =>
      timed('node_meta.apply', async () => {
        deps.checkNode(NodeID);
        if (await deps.meta().apply(Meta ?? {})) deps.onChange();
        return current();
      }),
    )
    .handle(NodeMeta_Read, ({ NodeID }) =>
      timed('node_meta.read', () => {
        deps.checkNode(NodeID);
        return { ...current(), Instance: deps.instance };
      }),
    );
}
