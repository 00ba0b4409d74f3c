// SPDX-License-Identifier: MPL-2.0
// Network.Explain: has an allocation's node try a connection, and explains the result from the cluster state.

import { ClientNetwork_Try, make, Network_Explain, NetworkTrial, type ReplyOf } from '@serai/api';
import { AppError } from '#base';
import { type AskNodesContext, askNodes } from '../cluster/ask-nodes.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import { serverFacts } from './egress-endpoints.ts';
import { expectConnection } from './explain.ts';
import { explainTrial, planTrial } from './explain-trial.ts';

/** Returns the RPC endpoint of `serai network explain`. */
export function explainEndpoint(context: AskNodesContext): Endpoint {
  const { store, nodes } = context;
  return endpoint(Network_Explain, async (args, { guard, signal }) => {
    const { AllocID, Target, ViaNodeID = '' } = args;
    const state = store.snapshot();
    const alloc = guard.ifVisible(state.alloc(AllocID));
    if (!alloc) throw new AppError('not-found', `Unknown allocation ${JSON.stringify(AllocID)}`);
    const expected = expectConnection(state, alloc, {
      target: Target,
      servers: serverFacts(context),
      mayRead: (namespace) => guard.has('read-job', namespace),
    });
    const plan = planTrial(state, expected, { mayExec: guard.has('alloc-exec', alloc.Namespace) });
    const silent = "the allocation's node did not respond in time, or runs Nomad";
    let Trial = make(NetworkTrial, { Skipped: plan.request ? silent : plan.limit });
    const request = make(ClientNetwork_Try.request, {
      ...plan.request,
      AllocID,
      Region: context.options.region,
    });
    await askNodes<ReplyOf<typeof ClientNetwork_Try>>(context, plan.request ? [alloc.NodeID] : [], {
      method: Network_Explain,
      args: { ...args, ViaNodeID },
      signal,
      callNode: (nodeId, options) => nodes.callNode(nodeId, ClientNetwork_Try, request, options),
      onReport: (_, report) => {
        Trial = report.Trial ?? Trial;
      },
    });
    return { ...queryMetaAt(store.index), Explanation: explainTrial(expected, plan, Trial), Trial };
  });
}
