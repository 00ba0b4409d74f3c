// SPDX-License-Identifier: MPL-2.0
// Tells a node which of the stopped containers that it keeps no allocation will start again.

import { Node_GetOutdatedContainers } from '@serai/api';
import { AppError } from '#base';
import { holdsContainers } from '#scheduler';
import { jobKey } from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';

/**
 * Returns the endpoint that reports which of a node's stopped containers no allocation will start again. They are identified
 * by the allocation that created them. The index is 1 while there are none, so `MinQueryIndex: 1` blocks.
 */
export function outdatedContainersEndpoint(context: CoreContext): Endpoint {
  return endpoint(Node_GetOutdatedContainers, (args, rpc) =>
    query(context, { args, rpc }, (state, watch) => {
      // A node that the servers have forgotten must register before it removes anything.
      if (!state.node(args.NodeID)) throw new AppError('not-found', 'node not found');
      watch.row('nodes', args.NodeID);
      const outdated = new Set(args.FirstAllocations);
      for (const alloc of state.allocsByNode(args.NodeID)) {
        const first = alloc.FirstAllocation ?? '';
        if (!outdated.has(first) || !holdsContainers(state, alloc)) continue;
        outdated.delete(first);
        const key = jobKey(alloc.Namespace, alloc.JobID);
        watch.row('jobs', key).index('allocs', 'job', key);
      }
      const index = outdated.size > 0 ? Math.max(2, state.index) : 1;
      return { index, value: { FirstAllocations: [...outdated] } };
    }),
  );
}
