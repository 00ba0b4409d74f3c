// SPDX-License-Identifier: MPL-2.0
// Tests the connections between a joining machine and the servers once, in both directions. It changes nothing.

import { isIP, isIPv6 } from 'node:net';
import type { Join_Check, ReplyOf } from '@serai/api';
import { AppError, type Clock, joinHostPort, poll, splitHostPort } from '#base';
import {
  type CompiledConfig,
  chosenAddress,
  inNetwork,
  isPrivate,
  isPublic,
  isUnspecified,
  systemNetwork,
} from '#config';
import {
  type NoConnection,
  type OwnPort,
  PortListeners,
  portText,
  portWaitMs,
  probePort,
  tryConnect,
} from './ports.ts';
import type { JoinCalls } from './server-calls.ts';

/** What a test of the connections needs. */
export interface Trial {
  /** The RPC address that the user gave, as `host:port`. */
  readonly server: string;
  readonly config: CompiledConfig;
  /** Whether to test the inbound port of the cluster network. */
  readonly testsTunnel: boolean;
  readonly calls: JoinCalls;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** The result of a test of the connections. */
export interface Findings {
  /** What keeps the machine from working in the cluster. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
  /** This machine's address on the path to the servers. */
  readonly address?: string;
  /** The address at which the server reached this machine, if a NAT translates it. */
  readonly natAddress?: string | undefined;
  /** The address that the server must advertise instead of the one that it guessed. */
  readonly serverAddress?: string | undefined;
  /** The host that the server advertises, if this machine reaches it. */
  readonly serverHost?: string | undefined;
}

type ServerPorts = ReplyOf<typeof Join_Check>['Self'];

const firewallAdvice = "Allow that in the machine's and the provider's firewall";
/** What to do about servers that this machine can't reach. */
export const sharedNetworkAdvice = `Allow the servers' ports in the firewalls. If the machines share no private network, run "serai up -advertise=<its public address>" on each server, one at a time. Tasks outside cluster mode stay unreachable unless you also change client.network_interface, which makes their ports public`;
const hostOf = (address: string): string => splitHostPort(address)?.host ?? '';
const portOf = (address: string): number => splitHostPort(address)?.port ?? 0;

/** Tests the connections that a machine's role needs. */
export async function testConnections(trial: Trial): Promise<Findings | NoConnection> {
  const { server, config, calls, clock } = trial;
  const given = await probePort(server, clock);
  if (typeof given === 'string') return given;
  const { Self, Others, Obstacle, CanAdvertise } = await calls.check(server, given.remote);
  if (Obstacle !== '') throw new AppError('invalid', Obstacle);
  const reach = (): Promise<unknown[]> =>
    Promise.all((Others ?? []).map(({ RPC }) => tryConnect(RPC, clock)));
  const reaching = config.server.enabled ? reach() : undefined;
  const advertised = Self.RPC === server ? given : await tryConnect(Self.RPC, clock);
  const paths = await (reaching ?? (advertised ? [] : reach()));
  const address = (advertised ?? given).local;
  const missed = (Others ?? []).filter((_, at) => !paths[at]).map(({ RPC }) => RPC);
  if (!advertised && !CanAdvertise) {
    const advice =
      missed.length > 0
        ? `Nor can it reach ${missed.join(', ')}. ${sharedNetworkAdvice}`
        : `Allow that port in the firewalls, or run "serai up -advertise=${given.remote}" on the server`;
    const unreachable = `the server advertises ${Self.RPC}, which this machine cannot reach. ${advice}`;
    // A client replaces the address that it was given with the advertised ones, of which one is enough.
    return !config.server.enabled && paths.some(Boolean)
      ? { errors: [], warnings: [unreachable], address }
      : { errors: [unreachable], warnings: [] };
  }
  const serverAddress = advertised ? undefined : given.remote;
  const serverHost = advertised?.remote;
  // A client needs no inbound port.
  if (!config.server.enabled) return { errors: [], warnings: [], address, serverAddress, serverHost };
  if (missed.length > 0)
    return {
      errors: [
        `a server must reach all others, but this machine cannot reach ${missed.join(', ')}. ${sharedNetworkAdvice}`,
      ],
      warnings: [],
    };
  const [inbound, outbound, ...others] = await Promise.all([
    testInbound(trial, advertised ? Self.RPC : server, advertised ?? given),
    // Gossip and etcd listen on a server's new address only after it has switched, and are tested then.
    advertised ? testOutbound(Self, clock) : [],
    // Another server may still be starting.
    ...(Others ?? []).map((ports) => testOutbound(ports, clock)),
  ]);
  return {
    errors: [...inbound.errors, ...outbound],
    warnings: [...inbound.warnings, ...others.flat()],
    address,
    natAddress: inbound.natAddress,
    serverAddress,
    serverHost,
  };
}

/** Returns a message for each port of a server that this machine can't connect to. */
async function testOutbound({ RPC, Gossip, Etcd }: ServerPorts, clock: Clock): Promise<string[]> {
  const tests = Object.entries({ RPC, gossip: Gossip, etcd: Etcd }).map(async ([purpose, address]) => {
    const to = hostOf(address);
    const port = portOf(address);
    if (address === '' || (await tryConnect(joinHostPort(to, port), clock))) return [];
    return [
      `this machine cannot reach ${portText({ protocol: 'TCP', port, purpose })} of the server ${to}. ${firewallAdvice}`,
    ];
  });
  return (await Promise.all(tests)).flat();
}

/** Has a server dial back. It dials only the address that the call comes from, so a configured address makes the call. */
async function testInbound(
  trial: Trial,
  server: string,
  { local, remote }: Readonly<Record<'local' | 'remote', string>>,
): Promise<Findings> {
  const { config, calls } = trial;
  const isChosen = chosenAddress(config, 'rpc') !== undefined;
  const own = isChosen ? local : hostOf(config.advertised.rpc);
  const assigned = systemNetwork().addresses.find(({ address }) => address === own);
  const subnet = assigned ? `${own}/${assigned.prefix}` : '';
  const isLocal = own === config.bind.rpc || assigned !== undefined;
  const localAddress = isLocal && isIP(own) === isIP(local) ? own : local;
  const listeners = new PortListeners();
  try {
    await openPorts(listeners, trial, { own, localAddress });
    const { ports } = listeners;
    const { Address: seen, Nonce, Source } = await calls.dialBack({ address: server, localAddress }, ports);
    if (seen !== own && !isChosen) return untestedInbound(own, seen);
    await poll(trial, { everyMs: 20, forMs: portWaitMs }, async () => listeners.without(Nonce).length === 0);
    return inboundFindings({
      own,
      subnet,
      server: remote,
      seen,
      source: Source,
      ports,
      missed: listeners.without(Nonce),
    });
  } finally {
    listeners.close();
  }
}

const untestedInbound = (own: string, seen: string): Findings => ({
  errors: [],
  warnings: [`the ports of ${own} were not tested, because the server sees this machine as ${seen}`],
});

interface DialBackResult {
  readonly own: string;
  /** The network of `own` in CIDR notation, or ''. */
  readonly subnet: string;
  /** The address that this machine dialed. */
  readonly server: string;
  /** The address that the server dialed. */
  readonly seen: string;
  /** The server's address on its route to `own`, or '' if it has no route. */
  readonly source: string;
  readonly ports: readonly OwnPort[];
  /** The ports on which nothing arrived. */
  readonly missed: readonly OwnPort[];
}

/**
 * Interprets a dial-back. If nothing arrives through a translated address, that may be a gateway's or a proxy's, while
 * the servers reach this machine directly. They can't if their route to its private address leads to the internet.
 */
export function inboundFindings({
  own,
  subnet,
  server,
  seen,
  source,
  ports,
  missed,
}: DialBackResult): Findings {
  // A server behind NAT has a private source on every route.
  const isRemote = isPublic(source) || (isPublic(server) && !inNetwork(source, subnet));
  const needsNat = source === '' || (isPrivate(own) && isPublic(seen) && isRemote);
  if (seen !== own && missed.length === ports.length && !needsNat) return untestedInbound(own, seen);
  const advice =
    seen === own
      ? firewallAdvice
      : `${firewallAdvice}, and forward it through the NAT. If the servers reach ${own} directly, name its interface with -network-interface`;
  const blocked = (wanted: string): string[] => {
    const names = missed.filter(({ protocol }) => protocol === wanted).map(portText);
    return names.length === 0
      ? []
      : [`the server cannot reach ${names.join(', ')} of this machine at ${seen}. ${advice}`];
  };
  // Gossip falls back to TCP, and a tunnel can be opened from either end.
  return { errors: blocked('TCP'), warnings: blocked('UDP'), natAddress: seen === own ? undefined : seen };
}

/** Opens a server's ports, except those that its configuration advertises elsewhere than at `own`. */
async function openPorts(
  listeners: PortListeners,
  { config, testsTunnel }: Trial,
  { own, localAddress }: Readonly<Record<'own' | 'localAddress', string>>,
): Promise<void> {
  const { bind, ports, advertised, client } = config;
  const { endpoints, peerAddress, peerPort } = config.server.state;
  const any = isIPv6(localAddress) ? '::' : '0.0.0.0';
  const hostFor = (name: 'rpc' | 'serf'): string => (isUnspecified(bind[name]) ? any : bind[name]);
  const isDirect = (name: 'rpc' | 'serf'): boolean =>
    chosenAddress(config, name) !== undefined || advertised[name] === joinHostPort(own, ports[name]);
  if (isDirect('rpc'))
    await listeners.open({ protocol: 'TCP', host: hostFor('rpc'), port: ports.rpc, purpose: 'RPC' });
  for (const protocol of isDirect('serf') ? (['TCP', 'UDP'] as const) : [])
    await listeners.open({ protocol, host: hostFor('serf'), port: ports.serf, purpose: 'gossip' });
  if (endpoints.length === 0 && peerAddress === '') {
    const { etcdPortAdvice } = await import('#agent');
    const etcd: OwnPort = { protocol: 'TCP', host: hostFor('rpc'), port: peerPort, purpose: 'etcd' };
    await listeners.open(etcd, etcdPortAdvice);
  }
  // The tunnel of an earlier agent may still have this port.
  if (testsTunnel)
    await listeners
      .open({
        protocol: 'UDP',
        host: localAddress,
        port: client.clusterNetworkPort,
        purpose: 'cluster network',
      })
      .catch(() => {});
}
