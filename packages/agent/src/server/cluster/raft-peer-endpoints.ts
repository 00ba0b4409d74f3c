// SPDX-License-Identifier: MPL-2.0
// Nomad's Raft and autopilot Operator.* methods, mapped to the servers that store the state.

import {
  Operator_AutopilotGetConfiguration,
  Operator_AutopilotSetConfiguration,
  Operator_RaftGetConfiguration,
  Operator_RaftRemovePeerByAddress,
  Operator_RaftRemovePeerByID,
  Operator_ServerHealth,
  Operator_TransferLeadershipToPeer,
} from '@serai/api';
import { AppError } from '#base';
import { isShared } from '#engine';
import { setAutopilotConfig } from '#state';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import type { ClusterContext } from './context.ts';
import { isServerResponding, serverHealth } from './server-health.ts';
import { removeServer, type ServerEntry, serverEntries } from './server-list.ts';

type Peer = NonNullable<Reply<typeof Operator_RaftGetConfiguration>['Servers']>[number];

/** Returns the RPC endpoints for Raft peers, leadership transfer, autopilot and server health. */
export function raftPeerEndpoints(context: ClusterContext): readonly Endpoint[] {
  return [
    endpoint(Operator_RaftGetConfiguration, () => ({
      Servers: serverEntries(context).map(toRaftPeer),
      Index: context.store.index,
    })),
    endpoint(Operator_RaftRemovePeerByID, (args, { signal }) => removePeer(context, args, signal)),
    endpoint(Operator_RaftRemovePeerByAddress, (args, { signal }) => removePeer(context, args, signal)),
    endpoint(Operator_TransferLeadershipToPeer, (args) => transfer(context, args)),
    endpoint(Operator_AutopilotGetConfiguration, () => context.store.snapshot().autopilotConfig()),
    endpoint(Operator_AutopilotSetConfiguration, (args) => setConfiguration(context, args)),
    endpoint(Operator_ServerHealth, (_args, { signal }) => serverHealth(context, signal)),
  ];
}

const toRaftPeer = ({ id, name, address, leads }: ServerEntry): Peer => ({
  ID: id,
  Node: name,
  Address: address,
  Leader: leads,
  Voter: true,
  RaftProtocol: '3',
});

/** The server that was named. @throws AppError with Nomad's text when there is none */
function findServer(
  context: ClusterContext,
  { ID: id, Address: address }: { ID: string; Address: string },
): ServerEntry {
  if (id === '' && address === '') throw new AppError('invalid', 'must specify id or address');
  const found = serverEntries(context).find((each) =>
    id === '' ? each.address === address : each.id === id,
  );
  if (found) return found;
  const what = id === '' ? `address ${JSON.stringify(address)}` : `id ${JSON.stringify(id)}`;
  throw new AppError('invalid', `${what} was not found in the Raft configuration`, { status: 500 });
}

async function removePeer(
  context: ClusterContext,
  args: Args<typeof Operator_RaftRemovePeerByID>,
  signal: AbortSignal,
): Promise<Record<string, never>> {
  const entry = findServer(context, args);
  const { name, status, peer } = entry;
  const refused = (why: string): AppError => new AppError('conflict', `${name} ${why}`, { status: 500 });
  if (serverEntries(context).length === 1) throw refused('is the only server and cannot be removed');
  // Gossip is slow to detect a failure, so probe the server directly.
  if (!peer || (status === 'alive' && (await isServerResponding(context, entry, signal))))
    throw refused('is alive: stop its agent first');
  await removeServer(context, peer);
  return {};
}

async function transfer(
  context: ClusterContext,
  args: Args<typeof Operator_TransferLeadershipToPeer>,
): Promise<Reply<typeof Operator_TransferLeadershipToPeer>> {
  const to = findServer(context, args);
  const from = findServer(context, { ID: context.options.serverId, Address: '' });
  const { engine, store } = context;
  const reply = { From: toRaftPeer(from), To: toRaftPeer(to), Err: null, Index: store.index };
  if (to.leads || !isShared(engine)) return { ...reply, Noop: true };
  if (!(await engine.transferLeadership(to.id))) {
    throw new AppError('conflict', `${to.name} cannot become leader: it is not a candidate in the election`, {
      status: 500,
    });
  }
  return { ...reply, Noop: false };
}

/** Maximum value of an autopilot duration, in nanoseconds. */
const maxAutopilotNs = 86_400_000_000_000;

async function setConfiguration(
  context: ClusterContext,
  { Config: config, CAS }: Args<typeof Operator_AutopilotSetConfiguration>,
): Promise<boolean> {
  for (const name of ['LastContactThreshold', 'ServerStabilizationTime'] as const) {
    if (config[name] >= 0 && config[name] <= maxAutopilotNs) continue;
    throw new AppError('invalid', `${name} must be between 0s and 24h`);
  }
  const check = CAS ? { checkIndex: config.ModifyIndex } : {};
  const { result } = await context.writes.write('autopilot configuration', (tx) =>
    setAutopilotConfig(tx, config, check),
  );
  return result;
}
