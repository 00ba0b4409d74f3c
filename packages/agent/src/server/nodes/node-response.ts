// SPDX-License-Identifier: MPL-2.0
// The response to node registrations, heartbeats and updates.

import { type Evaluation, make, type NodeServerInfo, NodeUpdateResponse } from '@serai/api';
import { ingressSettingsRow, isMutedCluster } from '#state';
import { sharedVaults } from '#vault';
import type { NodeContext } from './context.ts';

/** The outcome of a node update, from which its response is built. */
interface NodeUpdateOutcome {
  /** 0: nothing changed */
  readonly index: number;
  /** 0: no heartbeat is expected */
  readonly ttlMs: number;
  readonly evals: readonly Evaluation[];
}

/** Builds the response to a node update, with the heartbeat TTL and the current server list. */
export function nodeResponse(context: NodeContext, of: NodeUpdateOutcome): NodeUpdateResponse {
  const { options, store } = context;
  const Vaults = sharedVaults(context.vaults.all);
  const { Settings } = ingressSettingsRow(store.snapshot());
  const { TraefikTags, TraefikDefaultRule, TraefikEntrypoints } = Settings;
  return make(NodeUpdateResponse, {
    HeartbeatTTL: Math.round(of.ttlMs * 1e6),
    ...evalFields(of),
    NodeModifyIndex: 0,
    // The leader handles all node registrations and heartbeats, including forwarded ones.
    LeaderRPCAddr: context.rpcAddress(),
    NumNodes: store.snapshot().count('nodes'),
    Servers: [
      server(context.rpcAddress(), options.datacenter),
      ...context.servers.livePeers.map(({ address, datacenter }) => server(address, datacenter)),
    ],
    RollingRestarts: true,
    ...(TraefikTags && { TraefikTags }),
    ...(TraefikTags && TraefikDefaultRule && { TraefikDefaultRule }),
    ...(TraefikTags && TraefikEntrypoints && { TraefikEntrypoints }),
    ...(Vaults.length > 0 && { Vaults }),
    ...(isMutedCluster(store.snapshot()) && { Trial: true }),
    Index: of.index,
  });
}

const server = (address: string, datacenter: string): NodeServerInfo => ({
  RPCAdvertiseAddr: address,
  RPCMajorVersion: 1,
  RPCMinorVersion: 1,
  Datacenter: datacenter,
});

/** Returns the `EvalIDs` and `EvalCreateIndex` fields of a node update response. */
export function evalFields(of: Pick<NodeUpdateOutcome, 'index' | 'evals'>): {
  EvalIDs: string[] | null;
  EvalCreateIndex: number;
} {
  const { index, evals } = of;
  return {
    EvalIDs: evals.length > 0 ? evals.map((evaluation) => evaluation.ID) : null,
    EvalCreateIndex: evals.length > 0 ? index : 0,
  };
}
