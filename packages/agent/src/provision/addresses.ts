// SPDX-License-Identifier: MPL-2.0
// Chooses the address of each server, by trying to connect to all of its addresses from every other machine.

import { isIPv6 } from 'node:net';
import { AppError, joinHostPort, shellQuote, splitHostPort } from '#base';
import { inNetwork, isPrivate, vpnRange } from '#config';
import type { Machine, Members, Session } from './dependencies.ts';
import { forEachMachine } from './inspect.ts';

const rpcPort = 4647;
/** The TCP ports of a new server that only other servers need: gossip and etcd. */
const peerPorts = [4648, 4650];
/** Maximum number of addresses of one server that are tried. */
const maxCandidates = 8;
/** Time in seconds after which a temporary listener ends by itself. */
const listenSeconds = 120;

/** A present or future server. */
export interface Target {
  readonly name: string;
  /** Undefined if the command has no login there. Its address can't be changed then. */
  readonly machine: Machine | undefined;
  /** The address that it advertises, unless it is new. */
  readonly current: string | undefined;
  readonly port: number;
}

/** The `host:port` addresses that each machine tried in vain. */
export type Failures = ReadonlyMap<Machine, readonly string[]>;

/** Returns a cluster's healthy servers, followed by the new ones. */
export function targetsOf(
  servers: Members['servers'],
  machines: readonly Machine[],
  newServers: readonly Machine[],
): Target[] {
  const present = servers
    .filter(({ Healthy }) => Healthy)
    .map(({ ID, Name, Address }): Target => {
      const machine = machines.find(({ facts }) => facts.agent?.serverId === ID);
      const { host, port = rpcPort } = splitHostPort(Address) ?? {};
      return { name: machine?.host.name ?? Name, machine, current: host, port };
    });
  const added = newServers.map((machine) => ({
    name: machine.host.name,
    machine,
    current: undefined,
    port: rpcPort,
  }));
  return [...present, ...added];
}

/** Returns a server's possible addresses, best first: the current one, then IPv4 before IPv6, and private, public, VPN. */
function candidatesOf({ machine, current }: Target): string[] {
  const kind = (address: string): number => (inNetwork(address, vpnRange) ? 2 : Number(!isPrivate(address)));
  const rank = (address: string): number => (isIPv6(address) ? 3 : 0) + kind(address);
  // Behind 1:1 NAT, only the SSH destination shows the public address.
  const own = [...(machine?.facts.addresses ?? []), machine?.host.address].filter(
    (each) => each !== undefined,
  );
  own.sort((a, b) => rank(a) - rank(b));
  return [...new Set(current ? [current, ...own] : own)].slice(0, maxCandidates);
}

/** Returns the best address of a server that all other machines reach. Pure. @throws AppError if there is none */
export function chooseAddress(target: Target, failures: Failures): string {
  const others = [...failures].filter(([from]) => from !== target.machine);
  const attempts = candidatesOf(target).map((address) => {
    const blocked = others.flatMap(([{ host, facts }, failed]) => {
      // It has only connected to itself.
      if (facts.addresses.includes(address)) return [`${host.name} (which has the same address)`];
      const ports = [target.port, ...peerPorts].filter((port) =>
        failed.includes(joinHostPort(address, port)),
      );
      return ports.length > 0 ? [`${host.name} (TCP ${ports.join(', ')})`] : [];
    });
    return { address, blocked };
  });
  const best = attempts.find(({ blocked }) => blocked.length === 0);
  if (best) return best.address;

  const withUfw = [...failures.keys()].flatMap(({ host, facts }) => (facts.hasUfw ? host.name : []));
  throw new AppError(
    'unavailable',
    [
      `the server ${target.name} has no address that all machines reach:`,
      ...attempts.map(({ address, blocked }) => `  ${address} is unreachable from ${blocked.join(', ')}`),
      ...(target.machine
        ? []
        : [
            'If that is their private network, name the servers in this command too, which moves them to their other addresses.',
          ]),
      'Let the firewalls of the machines and of their provider accept all traffic between the machines.',
      ...(withUfw.length > 0
        ? [
            `ufw is active on ${withUfw.join(', ')}: run "ufw allow from ADDRESS" there, for each of the others.`,
          ]
        : []),
    ].join('\n'),
  );
}

/** Warns of each machine that is outside a server's private network, where that server's task ports stay. Pure. */
export function privateNetworkWarnings(targets: readonly Target[], failures: Failures): string[] {
  return [...failures].flatMap(([from, failed]) => {
    const names = targets
      .filter((target) => {
        const addresses = candidatesOf(target).filter(
          (each) => isPrivate(each) && !inNetwork(each, vpnRange),
        );
        return (
          addresses.length > 0 && addresses.every((each) => failed.includes(joinHostPort(each, target.port)))
        );
      })
      .map(({ name }) => name);
    if (names.length === 0) return [];
    return `${from.host.name}: WARNING: it is outside the private network of ${names.join(', ')}. Its tasks and ingress reach their services only in cluster mode, as in Compose projects`;
  });
}

// Every Debian and Ubuntu system has Perl with this module, so nothing is installed before the addresses are known.
const perl = (program: string): string => `perl -MIO::Socket::IP -e ${shellQuote(program)} --`;

/** The kernel completes connections, so nothing has to accept them. */
const listenProgram = `for $port (${[rpcPort, ...peerPorts]}) {
  %options = (LocalPort => $port, Listen => 4096, ReuseAddr => 1);
  push @sockets, IO::Socket::IP->new(%options, LocalHost => "::", V6Only => 0) || IO::Socket::IP->new(%options) || die "port $port: $@$/"
}
exit if fork;
open PID, ">", $ARGV[0]; print PID $$; close PID;
$SIG{ALRM} = $SIG{TERM} = sub { @sockets = (); unlink $ARGV[0]; exit };
close STDIN; close STDOUT; close STDERR;
alarm ${listenSeconds};
sleep`;

const connectProgram = `for $address (@ARGV) {
  next if fork;
  print "$address " if IO::Socket::IP->new(PeerAddr => $address, Timeout => 4);
  exit
}
1 while wait > 0`;

const pidFile = '/run/serai-probe.pid';
/** It also ends the listener of a command that was killed. */
const stopListening = `if [ -e ${pidFile} ]; then kill "$(cat ${pidFile})" && sleep 0.2; rm -f ${pidFile}; fi`;

/** Connects from every machine to every address of the servers. New servers listen for that time. */
export async function probe(
  session: Session,
  machines: readonly Machine[],
  targets: readonly Target[],
): Promise<Failures> {
  const listeners = targets.flatMap(({ machine, current }) => (machine && !current ? [machine] : []));
  try {
    await forEachMachine(session, listeners, ({ host }) =>
      host.run(`${stopListening}\n${perl(listenProgram)} ${pidFile}`),
    );
    const results = await forEachMachine(session, machines, async (from) => {
      const isServer = targets.some(({ machine }) => machine === from);
      const portsOf = ({ port, current }: Target): number[] =>
        isServer && !current ? [port, ...peerPorts] : [port];
      const addresses = targets
        .filter(({ machine }) => machine !== from)
        .flatMap((target) =>
          candidatesOf(target).flatMap((address) =>
            portsOf(target).map((port) => joinHostPort(address, port)),
          ),
        );
      const output = await from.host.run(`${perl(connectProgram)} ${addresses.map(shellQuote).join(' ')}`);
      const reached = output.split(' ');
      return [from, addresses.filter((address) => !reached.includes(address))] as const;
    });
    return new Map(results);
  } finally {
    await Promise.allSettled(listeners.map(({ host }) => host.run(stopListening)));
  }
}
