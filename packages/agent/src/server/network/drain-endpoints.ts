// SPDX-License-Identifier: MPL-2.0
// The RPCs with which a client waits until no node opens new connections to a stopping allocation.

import { type Allocation, make, Network_AwaitApplied, Network_AwaitDrained } from '@serai/api';
import { AppError } from '#base';
import { meshKey } from '#mesh';
import { isTerminal } from '#model';
import type { StateReader } from '#state';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import { meshVersionsOfAlloc } from '../mesh/versions.ts';
import { candidateOf, chooseBackends } from '../services/backends.ts';
import type { NetworkContext } from './context.ts';
import { namesOf, offersFor, servedNames } from './name-backends.ts';

/** Timeout in milliseconds for another server to confirm that its nodes have applied a change of the cluster network. */
const appliedTimeoutMs = 12_000;

/** Whether the callers of an allocation, by name or through the mesh, have another instance to go to. */
function hasAlternative(state: StateReader, alloc: Allocation): boolean {
  const { ID, Namespace: namespace } = alloc;
  const isOther = ({ AllocID }: { readonly AllocID: string }): boolean => {
    const other = state.alloc(AllocID);
    return AllocID !== ID && other !== undefined && !isTerminal(other);
  };
  const names = state.byIndex('networkAddresses', 'alloc', ID).flatMap(namesOf);
  if (names.some((name) => offersFor(state, namespace, name).some(({ row }) => isOther(row)))) return true;
  const inMesh = meshVersionsOfAlloc(alloc).flatMap(({ service }) =>
    state.byIndex('services', 'mesh', meshKey({ namespace, name: service.Name })),
  );
  return chooseBackends(inMesh.filter(isOther).map((service) => candidateOf(state, service))).length > 0;
}

/** Returns the RPC endpoints that drain an allocation. Nodes follow the network at any server, so all are asked. */
export function networkDrainEndpoints(context: NetworkContext): readonly Endpoint[] {
  const { store, networkFeed, servers, calls, options, stopping } = context;
  return [
    endpoint(Network_AwaitDrained, async ({ NodeID, AllocID }, rpc) => {
      const state = store.snapshot();
      const alloc = state.alloc(AllocID);
      if (alloc?.NodeID !== NodeID)
        throw new AppError('denied', `Permission denied: allocation "${AllocID}" is not on this node`);
      const IsLast = !hasAlternative(state, alloc);
      const [row] = state.byIndex('networkAddresses', 'alloc', AllocID);
      // While a name still leads to it, its deregistration may be under way.
      if (!IsLast && row && !servedNames(state, row).Ready?.length) {
        const signal = AbortSignal.any([rpc.signal, stopping]);
        const args = make(Network_AwaitApplied.request, { Region: options.region, Topic: alloc.Namespace });
        const others = servers.livePeers.map((peer) =>
          calls.to(peer).call(Network_AwaitApplied, args, { signal, timeoutMs: appliedTimeoutMs }),
        );
        const [, results] = await Promise.all([
          networkFeed.untilApplied(alloc.Namespace, signal),
          Promise.allSettled(others),
        ]);
        const Confirmed = results.every(({ status }) => status === 'fulfilled');
        return { ...queryMetaAt(store.index), IsLast, Confirmed };
      }
      return { ...queryMetaAt(store.index), IsLast, Confirmed: false };
    }),
    endpoint(Network_AwaitApplied, async ({ Topic }, rpc) => {
      await networkFeed.untilApplied(Topic, AbortSignal.any([rpc.signal, stopping]));
      return queryMetaAt(store.index);
    }),
  ];
}
