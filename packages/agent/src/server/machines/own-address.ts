// SPDX-License-Identifier: MPL-2.0
// Checks an address of this server for "serai up -advertise": before the change, and again after it.

import { once } from 'node:events';
import { createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { type Machine_CheckAddress, Machine_PingServer, make, type ReplyOf } from '@serai/api';
import { joinHostPort, splitHostPort } from '#base';
import { serverIdOf } from '../cluster/node-server.ts';
import { forgottenServers } from '../cluster/server-health.ts';
import type { MachineContext } from './context.ts';
import { dialFrom } from './dials.ts';

/** Maximum number of clients that try a server's new address. Further ones are not asked. */
const maxAddressWitnesses = 256;
/** Time for another server to ping this one and report, in milliseconds. After it, the ping counts as failed. */
const pingBackTimeoutMs = 3_000;

type Verdict = ReplyOf<typeof Machine_CheckAddress>;

/** Returns what speaks against an IP address. If this server advertises it already, the others must be using it. */
export async function checkOwnAddress(
  context: MachineContext,
  host: string,
  signal: AbortSignal,
): Promise<Verdict> {
  await context.servers.caughtUp(signal);
  if (host !== context.options.rpcAdvertise.host) return await tryAddress(context, host, signal);
  return { Obstacles: await whyNotInUse(context, signal), Untested: [] };
}

/** The `host:port` of this server's etcd. A lone member has no peer port. */
const etcdAddress = ({ gossip, servers }: MachineContext): string | undefined =>
  servers.members.length > 0 ? gossip?.membership.self().tags['etcd_addr'] : undefined;

/** Listens on these ports of each local address that lacks them, until `work` ends. */
async function withTrialListeners<T>(ports: readonly number[], work: () => Promise<T>): Promise<T> {
  const hosts = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
  const listeners = hosts.flatMap((host) =>
    ports.map((port) => createServer((socket) => socket.destroy()).listen(port, host)),
  );
  await Promise.allSettled(listeners.map((listener) => once(listener, 'listening')));
  try {
    return await work();
  } finally {
    for (const listener of listeners) listener.close();
  }
}

/** Has the others connect to a new address before it is advertised. Gossip and etcd may listen only on the present one. */
async function tryAddress(context: MachineContext, host: string, signal: AbortSignal): Promise<Verdict> {
  const { options, servers, store } = context;
  const rpc = joinHostPort(host, options.rpcAdvertise.port);
  const peerPorts = [options.serfAdvertise.port];
  const etcd = splitHostPort(etcdAddress(context) ?? '');
  if (etcd?.port && etcd.host === options.rpcAdvertise.host) peerPorts.push(etcd.port);
  const ports = [rpc, ...peerPorts.map((port) => joinHostPort(host, port))];

  const { members } = servers;
  const state = store.snapshot();
  const clients = [...state.nodes()]
    .filter((node) => serverIdOf(state, node) === undefined)
    .sort((a, b) => Number(b.Status === 'ready') - Number(a.Status === 'ready'))
    .slice(0, maxAddressWitnesses);
  const [ofServers, ofClients] = await Promise.all([
    withTrialListeners(peerPorts, () =>
      dialFrom(context, { IDs: members.map(({ id }) => id), Addresses: ports }, signal),
    ),
    dialFrom(context, { IDs: clients.map(({ ID }) => ID), Addresses: [rpc] }, signal),
  ]);

  const Obstacles = members.flatMap(({ id, name, address }) => {
    if (address === rpc) return `server ${name} has that address`;
    // The restart might also cost the quorum.
    if (!ofServers[id]) return `server ${name} does not respond, or needs an upgrade`;
    const missed = ports.filter((_, at) => ofServers[id]?.[at] !== 'open');
    return missed.length > 0 ? `server ${name} cannot reach ${missed.join(', ')}` : [];
  });
  for (const { Name } of forgottenServers(context)) Obstacles.push(`server ${Name} does not respond`);
  for (const { ID, Name } of clients)
    if (ofClients[ID]?.includes('open') === false) Obstacles.push(`client ${Name} cannot reach ${rpc}`);
  return { Obstacles, Untested: clients.filter(({ ID }) => !ofClients[ID]).map(({ Name }) => Name) };
}

async function whyNotInUse(context: MachineContext, signal: AbortSignal): Promise<string[]> {
  const { options, servers, calls, stateMembers } = context;
  const args = make(Machine_PingServer.request, { Region: options.region, Address: context.rpcAddress() });
  const pings = servers.livePeers.map(async (peer) => {
    const call = calls.to(peer).call(Machine_PingServer, args, { signal, timeoutMs: pingBackTimeoutMs });
    const reply = await call.catch(() => undefined);
    return reply?.Responds ? [] : `server ${peer.name} has not confirmed that it uses ${args.Address}`;
  });
  const reasons = (await Promise.all(pings)).flat();

  const inEtcd = (await stateMembers?.list()) ?? [];
  const listed = inEtcd.find(({ name }) => name === options.serverId)?.peerUrl;
  if (inEtcd.length > 1 && !listed?.endsWith(`//${etcdAddress(context)}`))
    reasons.push(`etcd lists this server at ${listed}`);
  return reasons;
}
