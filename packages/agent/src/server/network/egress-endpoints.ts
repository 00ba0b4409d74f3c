// SPDX-License-Identifier: MPL-2.0
// The RPCs of outbound rules: nodes follow them and report denials, and users read those.

import { Network_Denials, Network_GetEgress, Network_ReportDenials } from '@serai/api';
import { AppError, splitHostPort } from '#base';
import { type Args, type Endpoint, endpoint, type Reply, type ServerCall } from '../core/endpoint.ts';
import { maxBlockMs, query, queryMetaAt } from '../core/query.ts';
import type { NetworkContext } from './context.ts';
import { digestOfView, egressView, isInUse, type ServerFacts } from './egress-view.ts';

/** Time in milliseconds between two computations of a node's outbound rules, however often allocations change. */
const recomputeMs = 250;
const tables = ['namespaces', 'nodes', 'allocs', 'ingressHosts', 'schema'] as const;

/** Returns the servers' addresses and ports. */
export const serverFacts = ({
  rpcAddress,
  servers,
  options,
}: Pick<NetworkContext, 'rpcAddress' | 'servers' | 'options'>): ServerFacts => ({
  hosts: [rpcAddress(), ...servers.members.map(({ address }) => address)].flatMap(
    (address) => splitHostPort(address)?.host ?? [],
  ),
  ports: options.agentPorts ?? [],
});

/** Blocks until a node's outbound rules differ from the digest that it sent. On a timeout, the reply has no `View`. */
async function awaitView(
  context: NetworkContext,
  args: Args<typeof Network_GetEgress>,
  rpc: ServerCall,
): Promise<Reply<typeof Network_GetEgress>> {
  const { store, clock } = context;
  const endMs = clock.monotonicMs() + Math.min(maxBlockMs, args.MaxQueryTime / 1e6);
  for (;;) {
    const state = store.snapshot();
    const View = egressView(state, args.NodeID, serverFacts(context));
    const Digest = digestOfView(View);
    const leftMs = endMs - clock.monotonicMs();
    if (Digest !== args.Digest || leftMs <= 0)
      return { ...queryMetaAt(state.index), Digest, View: Digest === args.Digest ? null : View };
    const waiting = { ...args, MinQueryIndex: state.index, MaxQueryTime: leftMs * 1e6 };
    await query(context, { args: waiting, rpc }, (now, watch) => {
      // Other nodes and their allocations matter only while this node has an allocation with outbound rules.
      if (isInUse(View)) watch.table(...tables);
      else watch.table('namespaces', 'schema').assigned(args.NodeID);
      return { index: now.tableIndex(...tables), value: {} };
    });
    // All nodes resume at the same time, and so share a snapshot.
    await clock.sleep(recomputeMs - (clock.monotonicMs() % recomputeMs), rpc.signal);
  }
}

/** Returns the RPC endpoints of outbound rules. */
export function egressEndpoints(context: NetworkContext): readonly Endpoint[] {
  const { store, denialReports } = context;
  return [
    endpoint(Network_GetEgress, (args, rpc) => awaitView(context, args, rpc)),
    endpoint(Network_ReportDenials, ({ NodeID, Denials }) => {
      // A node speaks only for the namespaces that it has run.
      const own = new Set(
        store
          .snapshot()
          .allocOutlines.eachInIndex('node', NodeID)
          .map(({ Namespace }) => Namespace),
      );
      denialReports.add(
        NodeID,
        (Denials ?? []).filter(({ Namespace }) => own.has(Namespace)),
      );
      return { Index: store.index };
    }),
    endpoint(Network_Denials, ({ AllocID }, { guard }) => {
      const state = store.snapshot();
      const alloc = guard.ifVisible(state.alloc(AllocID));
      if (!alloc) throw new AppError('not-found', `Unknown allocation ${JSON.stringify(AllocID)}`);
      const jobId = alloc.Job?.ParentID || alloc.JobID;
      const Denials = denialReports
        .list(state)
        .filter(
          ({ Namespace, JobID, Group }) =>
            Namespace === alloc.Namespace && JobID === jobId && Group === alloc.TaskGroup,
        );
      return { ...queryMetaAt(state.index), Denials };
    }),
  ];
}
