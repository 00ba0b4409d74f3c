// SPDX-License-Identifier: MPL-2.0
// The RPCs with which a client waits until the other nodes know that an allocation starts or stops.

import {
  type Allocation,
  make,
  Network_AwaitApplied,
  Network_AwaitDrained,
  Network_AwaitKnown,
} from '@serai/api';
import { AppError } from '#base';
import { meshKey } from '#mesh';
import { isStopOrdered, isTerminal } from '#model';
import { isAddressInUse, type StateReader } from '#state';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import { meshVersionsOfAlloc } from '../mesh/versions.ts';
import { candidateOf, chooseBackends } from '../services/backends.ts';
import type { NetworkContext } from './context.ts';
import { peerOf, withLinkedNamespaces } from './entries.ts';
import { briefWaitMs } from './followers.ts';
import { namesOf, offersFor, servedNames } from './name-backends.ts';

/** Timeout in milliseconds for another server to confirm that its nodes have applied a change of the cluster network. */
const appliedTimeoutMs = 12_000;
/** Milliseconds for which a stopping task waits for a calling node that is silent, but not marked down. */
const maxAbsenceMs = 45_000;

const isOtherThan =
  (state: StateReader, { ID }: Allocation) =>
  ({ AllocID }: { readonly AllocID: string }): boolean => {
    const other = state.alloc(AllocID);
    return AllocID !== ID && other !== undefined && !isTerminal(other);
  };

/** Returns, for each of an allocation's names, whether another instance serves it. */
const nameAlternatives = (state: StateReader, alloc: Allocation): boolean[] =>
  state
    .byIndex('networkAddresses', 'alloc', alloc.ID)
    .flatMap(namesOf)
    .map((name) =>
      offersFor(state, alloc.Namespace, name)
        .map(({ row }) => row)
        .some(isOtherThan(state, alloc)),
    );

/** Whether the callers of an allocation, by name or through the mesh, have another instance to go to. */
function hasAlternative(state: StateReader, alloc: Allocation): boolean {
  if (nameAlternatives(state, alloc).includes(true)) return true;
  const namespace = alloc.Namespace;
  const isOther = isOtherThan(state, alloc);
  const inMesh = meshVersionsOfAlloc(alloc).flatMap(({ service }) =>
    state.byIndex('services', 'mesh', meshKey({ namespace, name: service.Name })),
  );
  return chooseBackends(inMesh.filter(isOther).map((service) => candidateOf(state, service))).length > 0;
}

function ownAlloc(
  state: StateReader,
  { NodeID, AllocID }: Readonly<Record<'NodeID' | 'AllocID', string>>,
): Allocation {
  const alloc = state.alloc(AllocID);
  if (alloc?.NodeID !== NodeID)
    throw new AppError('denied', `Permission denied: allocation "${AllocID}" is not on this node`);
  return alloc;
}

/** Waits for the nodes to apply a topic. They follow the network at any server, so all are asked. */
async function awaitNodes(
  { networkFeed, servers, calls, options, stopping }: NetworkContext,
  Topic: string,
  caller: AbortSignal,
  NodeIDs: readonly string[] = [],
): Promise<{ readonly NodeIDs: string[]; readonly errors: unknown[] }> {
  const signal = AbortSignal.any([caller, stopping]);
  const args = make(Network_AwaitApplied.request, { Region: options.region, Topic, NodeIDs });
  const timeoutMs = NodeIDs.length > 0 ? 2 * briefWaitMs : appliedTimeoutMs;
  const errors: unknown[] = [];
  const others = servers.livePeers.map((peer) =>
    calls
      .to(peer)
      .call(Network_AwaitApplied, args, { signal, timeoutMs })
      .catch((error: unknown) => void errors.push(error)),
  );
  const [own, ...replies] = await Promise.all([networkFeed.untilApplied(Topic, signal, NodeIDs), ...others]);
  return { NodeIDs: [...own, ...replies.flatMap((reply) => reply?.NodeIDs ?? [])], errors };
}

/** Returns the other nodes that are up, and have an address from which an allocation may be called. */
function callerNodes(state: StateReader, { Namespace, NodeID }: Allocation): string[] {
  const ids = withLinkedNamespaces(state, new Set([Namespace]))
    .flatMap((namespace) => state.byIndex('networkAddresses', 'namespace', namespace))
    .flatMap((row) => (isAddressInUse(state, row) ? row.NodeID : []));
  return [...new Set(ids)].filter((id) => id !== NodeID && peerOf(state, id)?.Up);
}

/**
 * Waits until an allocation's callers know of its withdrawal, and returns whether that is certain. The state says who
 * they are: a node whose agent is restarting follows no server, but its tasks go on calling.
 */
async function awaitCallers(
  context: NetworkContext,
  alloc: Allocation,
  caller: AbortSignal,
): Promise<boolean> {
  const { store, clock, stopping } = context;
  const endMs = clock.monotonicMs() + maxAbsenceMs;
  const applied = new Set<string>();
  while (clock.monotonicMs() < endMs) {
    const { NodeIDs, errors } = await awaitNodes(context, alloc.Namespace, caller);
    for (const id of NodeIDs) applied.add(id);
    if (callerNodes(store.snapshot(), alloc).every((id) => applied.has(id))) return errors.length === 0;
    // Waiting would hold up a machine's shutdown, or the standby that takes over a primary's name.
    if (!isStopOrdered(alloc) || nameAlternatives(store.snapshot(), alloc).includes(false)) break;
    await clock.sleep(briefWaitMs, AbortSignal.any([caller, stopping]));
  }
  return false;
}

/** Returns the RPC endpoints that wait for the nodes of the cluster network. */
export function appliedEndpoints(context: NetworkContext): readonly Endpoint[] {
  const { store, networkFeed, stopping } = context;
  return [
    endpoint(Network_AwaitKnown, async (args, { signal }) => {
      const { Namespace } = ownAlloc(store.snapshot(), args);
      const { NodeIDs } = await awaitNodes(context, Namespace, signal, args.NodeIDs ?? []);
      return { ...queryMetaAt(store.index), NodeIDs };
    }),
    endpoint(Network_AwaitDrained, async (args, { signal }) => {
      const state = store.snapshot();
      const alloc = ownAlloc(state, args);
      const IsLast = !hasAlternative(state, alloc);
      const [row] = state.byIndex('networkAddresses', 'alloc', alloc.ID);
      // While a name still leads to it, its deregistration may be under way.
      const isWithdrawn = !IsLast && row !== undefined && !servedNames(state, row).Ready?.length;
      const Confirmed = isWithdrawn && (await awaitCallers(context, alloc, signal));
      return { ...queryMetaAt(store.index), IsLast, Confirmed };
    }),
    endpoint(Network_AwaitApplied, async (args, rpc) => {
      const signal = AbortSignal.any([rpc.signal, stopping]);
      const NodeIDs = await networkFeed.untilApplied(args.Topic, signal, args.NodeIDs ?? []);
      return { ...queryMetaAt(store.index), NodeIDs };
    }),
  ];
}
