// SPDX-License-Identifier: MPL-2.0
// Network.*: the RPCs of the cluster network's nodes and operators.

import { isIP } from 'node:net';
import {
  Network_Attach,
  Network_Configure,
  Network_GetChanges,
  Network_Join,
  Network_JoinAsRelay,
  Network_Report,
  Network_Status,
} from '@serai/api';
import { AppError, splitHostPort } from '#base';
import {
  attachToNetwork,
  joinNetwork,
  reportNetworkPaths,
  requestKeyRotation,
  setNetworkRange,
} from '#state';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { maxBlockMs, queryMetaAt } from '../core/query.ts';
import { appliedEndpoints } from './applied-endpoints.ts';
import type { NetworkContext } from './context.ts';
import { egressEndpoints, serverFacts } from './egress-endpoints.ts';
import { networkStatus } from './status.ts';

/** Maximum number of tunnel endpoints that a node of the cluster network may publish. More are rejected. */
const maxEndpointsPerNode = 4;
/** Maximum number of service names and aliases of one allocation in the cluster network. More are rejected. */
const maxNamesPerAlloc = 256;

/** Other nodes pass these values to `wg`, so nothing but an address and a port may get through. */
function isEndpoint(text: string): boolean {
  const { host = '', port = 0 } = splitHostPort(text) ?? {};
  return isIP(host) !== 0 && !host.includes('%') && port > 0;
}

/** Returns all RPC endpoints of the cluster network. */
export function networkEndpoints(context: NetworkContext): readonly Endpoint[] {
  const { store, writes } = context;
  return [
    endpoint(Network_Status, () => ({
      ...queryMetaAt(store.index),
      Status: networkStatus(store.snapshot()),
    })),
    endpoint(Network_Configure, async ({ Change: { Range, RotateKeys } }) => {
      const { index } = await writes.write('configure cluster network', (tx) => {
        if (Range !== '') setNetworkRange(tx, Range, serverFacts(context).hosts);
        if (RotateKeys) requestKeyRotation(tx);
      });
      return { Index: index };
    }),
    ...nodeEndpoints(context),
    ...appliedEndpoints(context),
    ...egressEndpoints(context),
  ];
}

function nodeEndpoints(context: NetworkContext): readonly Endpoint[] {
  const { store, writes, clock, networkFeed, stopping } = context;
  const join = async (
    { NodeID: ID, PublicKey, Routes, ...args }: Args<typeof Network_Join>,
    Relay: boolean,
  ) => {
    const Endpoints = args.Endpoints ?? [];
    if (!/^([A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=)?$/.test(PublicKey))
      throw new AppError('invalid', 'invalid WireGuard public key');
    if (Endpoints.length > maxEndpointsPerNode || !Endpoints.every(isEndpoint))
      throw new AppError(
        'invalid',
        `a node needs up to ${maxEndpointsPerNode} endpoints of the form <IP address>:<port>`,
      );
    const KeyMs = context.clock.nowMs();
    const avoided = {
      routes: Routes ?? [],
      servers: [...serverFacts(context).hosts, ...(args.Servers ?? [])],
    };
    const { index } = await writes.write('join cluster network', (tx) => {
      const isNewKey = tx.get('networkMembers', ID)?.PublicKey !== PublicKey;
      joinNetwork(tx, { ID, PublicKey, Endpoints, Relay, ...(isNewKey && { KeyMs }) }, avoided);
    });
    return { Index: index };
  };
  return [
    endpoint(Network_Join, (args) => join(args, false)),
    endpoint(Network_JoinAsRelay, (args) => join(args, true)),
    endpoint(Network_Attach, async ({ NodeID, AllocID, ServiceNames, Aliases, Held }) => {
      const names = { services: ServiceNames ?? [], aliases: Aliases ?? [] };
      if (names.services.length + names.aliases.length > maxNamesPerAlloc)
        throw new AppError(
          'limit',
          `a group in cluster mode may have ${maxNamesPerAlloc} services and aliases`,
        );
      const { index, result } = await writes.write('attach to cluster network', (tx) => {
        const alloc = tx.alloc(AllocID);
        if (alloc?.NodeID !== NodeID)
          throw new AppError('denied', `Permission denied: allocation "${AllocID}" is not on this node`);
        return attachToNetwork(tx, alloc, { ...names, held: Held ?? [], nowMs: clock.nowMs() });
      });
      return { Address: result, Index: index };
    }),
    endpoint(Network_GetChanges, async ({ NodeID: nodeId, Cursor: cursor, MaxQueryTime }, rpc) => {
      const maxWaitMs = Math.min(maxBlockMs, MaxQueryTime / 1e6);
      const signal = AbortSignal.any([rpc.signal, stopping]);
      const Delta = await networkFeed.changes({ nodeId, cursor, maxWaitMs, signal });
      return { ...queryMetaAt(store.index), Delta };
    }),
    endpoint(Network_Report, async ({ NodeID, Paths }) => {
      const paths = (Paths ?? []).filter(
        ({ NodeID: peer, State, Endpoint: at }) =>
          store.snapshot().node(peer) &&
          ['direct', 'relayed', 'connecting', 'broken'].includes(State) &&
          (at === '' || isEndpoint(at)),
      );
      const { index } = await writes.write('report cluster network paths', (tx) =>
        reportNetworkPaths(tx, NodeID, paths),
      );
      return { Index: index };
    }),
  ];
}
