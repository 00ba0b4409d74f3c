// SPDX-License-Identifier: MPL-2.0
// Chooses the address of each server, by trying to connect to all of its addresses from every other machine.

import { isIPv6 } from 'node:net';
import { AppError, joinHostPort, shellQuote, splitHostPort } from '#base';
import { isPrivate } from '#config';
import type { Machine, Members, Session } from './dependencies.ts';
import { forEachMachine } from './inspect.ts';

/** The default RPC port, which new servers use. */
export const rpcPort = 4647;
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

/** The `host:port` addresses that each machine could connect to. */
export type Reached = ReadonlyMap<Machine, readonly string[]>;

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

/** Returns a server's possible addresses, best first: the current one, then IPv4 before IPv6, and private before public. */
function candidatesOf({ machine, current }: Target): string[] {
  const rank = (address: string): number => (isIPv6(address) ? 2 : 0) + (isPrivate(address) ? 0 : 1);
  // Behind 1:1 NAT, only the SSH destination shows the public address.
  const own = [...(machine?.facts.addresses ?? []), machine?.host.address].filter(
    (each) => each !== undefined,
  );
  own.sort((a, b) => rank(a) - rank(b));
  return [...new Set(current ? [current, ...own] : own)].slice(0, maxCandidates);
}

/** Returns the best address of a server that all other machines reach. Pure. @throws AppError if there is none */
export function chooseAddress(target: Target, reached: Reached): string {
  const attempts = candidatesOf(target).map((address) => {
    // A machine that has the same address in another network has only connected to itself.
    const reaches = (from: Machine): boolean =>
      !from.facts.addresses.includes(address) &&
      !!reached.get(from)?.includes(joinHostPort(address, target.port));
    const blocked = [...reached.keys()].filter((from) => from !== target.machine && !reaches(from));
    return { address, blocked: blocked.map(({ host }) => host.name) };
  });
  const best = attempts.find(({ blocked }) => blocked.length === 0);
  if (best) return best.address;

  throw new AppError(
    'unavailable',
    [
      `the server ${target.name} has no address at which all machines reach its TCP port ${target.port}:`,
      ...attempts.map(({ address, blocked }) => `  ${address} is unreachable from ${blocked.join(', ')}`),
      'Let the firewalls of the machines and of their provider accept all traffic between the machines.',
      ...(target.machine
        ? []
        : ['To move the servers to their other addresses, name them in this command too.']),
    ].join('\n'),
  );
}

// Every Debian and Ubuntu system has Perl with this module, so nothing is installed before the addresses are known.
const perl = (program: string): string => `perl -MIO::Socket::IP -e ${shellQuote(program)} --`;

const listenProgram = `%options = (LocalPort => ${rpcPort}, Listen => 128, ReuseAddr => 1);
$socket = IO::Socket::IP->new(%options, LocalHost => "::", V6Only => 0) || IO::Socket::IP->new(%options) || die "$@";
exit if fork;
open PID, ">", $ARGV[0]; print PID $$; close PID;
$SIG{ALRM} = $SIG{TERM} = sub { close $socket; unlink $ARGV[0]; exit };
close STDIN; close STDOUT; close STDERR;
alarm ${listenSeconds};
$socket->accept while 1`;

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
): Promise<Reached> {
  const listeners = targets.flatMap(({ machine, current }) => (machine && !current ? [machine] : []));
  try {
    await forEachMachine(session, listeners, ({ host }) =>
      host.run(`${stopListening}\n${perl(listenProgram)} ${pidFile}`),
    );
    const results = await forEachMachine(session, machines, async (from) => {
      const addresses = targets
        .filter(({ machine }) => machine !== from)
        .flatMap((target) => candidatesOf(target).map((address) => joinHostPort(address, target.port)));
      const output = await from.host.run(`${perl(connectProgram)} ${addresses.map(shellQuote).join(' ')}`);
      return [from, output.split(' ')] as const;
    });
    return new Map(results);
  } finally {
    await Promise.allSettled(listeners.map(({ host }) => host.run(stopListening)));
  }
}
