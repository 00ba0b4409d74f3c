// SPDX-License-Identifier: MPL-2.0
// The flags that "serai up" and "serai join" share, and the settings that they produce.

import { createServer, isIP, isIPv6, SocketAddress } from 'node:net';
import { defaultBridgeSubnet, isContainerInterface, joinHostPort, UsageError } from '#base';
import type { AgentSettings } from '#bootstrap';
import {
  chooseOwnAddress,
  freeBridgeSubnet,
  isLoopback,
  isUnspecified,
  type NetworkInfo,
  privateAddresses,
  publicAddresses,
} from '#config';
import type { FlagSpecs, Flags } from '../flags.ts';

/** The `-data-dir` flag of `serai up`, `join`, `down` and `reset`. */
export const dataDirFlag = {
  'data-dir': {
    kind: 'text',
    hint: 'path',
    help: 'Directory for the agent’s state, configuration and log. Default: /var/lib/serai for root, ~/.local/share/serai for other users.',
  },
} satisfies FlagSpecs;

/** The flags of `serai up` and `serai join` whose values are written into the generated agent configuration. */
export const setupFlags = {
  bind: {
    kind: 'text',
    hint: 'address',
    help: 'Address to listen on. Default: all addresses, or 127.0.0.1 if the machine has no other.',
  },
  advertise: {
    kind: 'text',
    hint: 'address',
    help: 'IP address at which other machines reach this agent, also through 1:1 NAT. Task ports stay on the private address. Default: detected.',
  },
  'network-interface': {
    kind: 'text',
    hint: 'name',
    help: 'Interface on which other machines reach this agent and its tasks. Default: that of a private address. With join, the one that leads to the server.',
  },
  'http-port': { kind: 'int', default: 4646, help: 'Port of the HTTP API.' },
  'rpc-port': { kind: 'int', default: 4647, help: 'Port for RPC between agents.' },
  'serf-port': { kind: 'int', default: 4648, help: 'Port for gossip between servers.' },
  region: { kind: 'text', default: 'global', hint: 'region', help: 'Region of the cluster.' },
  datacenter: { kind: 'text', default: 'dc1', hint: 'name', help: 'Datacenter of this machine.' },
  name: { kind: 'text', hint: 'name', help: 'Name of the agent. Default: the hostname.' },
  'node-pool': { kind: 'text', hint: 'pool', help: 'Node pool of the client. Default: "default".' },
  ingress: { kind: 'bool', help: 'Serve published services on ports 80 and 443, with automatic HTTPS.' },
  'raw-exec': {
    kind: 'bool',
    default: true,
    help: 'Enable the raw_exec driver, whose tasks run as the agent’s user without isolation. In a cluster that confines tenants, a root agent runs those of submitters without alloc-node-exec as an unprivileged account.',
  },
} satisfies FlagSpecs;

/** The flags that choose how `serai up` and `serai join` run the agent. */
export const startFlags = {
  foreground: { kind: 'bool', help: 'Run the agent in the foreground.' },
  systemd: {
    kind: 'bool',
    help: 'Write the configuration, print a systemd unit that runs the agent, and start nothing.',
  },
} satisfies FlagSpecs;

/** Throws if the flags choose two ways to run the agent. */
export function checkStartFlags(flags: Flags<keyof typeof startFlags>): void {
  if (flags.bool('systemd') && flags.bool('foreground'))
    throw new UsageError('-systemd starts nothing, so it excludes -foreground');
}

/** The `-ui-port` flag of `serai up` and `serai join -server`. */
export const uiPortFlag = {
  'ui-port': {
    kind: 'int',
    help: 'Loopback port of the web UI. Default: 4649 with the default -http-port, otherwise none.',
  },
} satisfies FlagSpecs;

const defaultPorts = { http: 4646, ui: 4649 } as const;

/**
 * Returns the loopback `host:port` on which a server serves the web UI, or '' if it gets no separate UI port.
 */
export function uiAddressOf(flags: Flags<'ui-port'>, { bind, ports }: AgentSettings): string {
  const host = uiHostOf(bind);
  if (flags.has('ui-port')) return joinHostPort(host, port(flags, 'ui-port'));
  const usual = ports.http === defaultPorts.http && !Object.values(ports).includes(defaultPorts.ui);
  return usual ? joinHostPort(host, defaultPorts.ui) : '';
}

/**
 * Like `uiAddressOf`, but gives up the default port if another program has it, such as a second server on this machine.
 * A joining server does not need the port, so the conflict must not keep it from starting.
 */
export async function optionalUiAddressOf(flags: Flags<'ui-port'>, settings: AgentSettings): Promise<string> {
  const address = uiAddressOf(flags, settings);
  if (address === '' || flags.has('ui-port')) return address;
  return (await isFree(defaultPorts.ui, uiHostOf(settings.bind))) ? address : '';
}

function uiHostOf(bind: string): string {
  return isLoopback(bind) ? bind : '127.0.0.1';
}

type SetupFlag = keyof typeof setupFlags;

const consulPorts: readonly number[] = [8500, 8501, 8600];

/**
 * Whether a new agent can enable the built-in Consul-compatible catalog: it uses the default HTTP port, and Consul's
 * ports are free.
 */
export async function canEnableCatalog({ ports }: AgentSettings): Promise<boolean> {
  if (ports.http !== defaultPorts.http) return false;
  for (const each of consulPorts) if (!(await isFree(each))) return false;
  return true;
}

function isFree(each: number, host = '127.0.0.1'): Promise<boolean> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once('error', () => resolve(false));
    server.listen(each, host, () => server.close(() => resolve(true)));
  });
}

/** Highest TCP port that a port flag accepts. Higher values are rejected. */
const maxPort = 65_535;

/**
 * Validates the flags of `serai up` or `serai join` and converts them into settings for the generated agent
 * configuration. `towardsServer` has the addresses from which a joining machine connects to its server. Tasks get the
 * first that is in a private network.
 * @throws UsageError
 */
export function settingsFromFlags(
  flags: Flags<SetupFlag | 'no-client'>,
  network: NetworkInfo,
  ...towardsServer: readonly string[]
): AgentSettings {
  const others = [...privateAddresses(network), ...publicAddresses(network)];
  const bind = flags.text('bind') || (others.length > 0 ? '0.0.0.0' : '127.0.0.1');
  if (isIP(bind) === 0)
    throw new UsageError(`-bind takes an IP address of this machine, not ${JSON.stringify(bind)}`);
  const ports = {
    http: port(flags, 'http-port'),
    rpc: port(flags, 'rpc-port'),
    serf: port(flags, 'serf-port'),
  };
  if (new Set(Object.values(ports)).size < 3)
    throw new UsageError('-http-port, -rpc-port and -serf-port must differ');
  if (flags.bool('ingress') && flags.bool('no-client'))
    throw new UsageError('the ingress runs on clients: remove -ingress or -no-client');
  const alone = isUnspecified(bind) && others.length === 0;
  const named = interfaceOf(flags, network);
  const chosen = named !== '' && isUnspecified(bind) ? `{{ GetInterfaceIP "${named}" }}` : '';
  const given = advertisedAddress(flags);
  if (given !== '') requireListener(given, bind, network);
  // Agents that meet at their public addresses still keep their tasks in a private network.
  const inCluster = given === '' ? towardsServer : [given, ...towardsServer, ''];
  const [first = '', ...further] = isUnspecified(bind) ? inCluster : [bind];
  const networkInterface =
    named || [first, ...further].map((own) => clusterInterface(network, own)).find(Boolean) || '';
  const taskInterface =
    networkInterface ||
    network.defaultInterface ||
    others.find(({ name }) => !isContainerInterface(name))?.name;
  const ofTasks = others.filter(({ name }) => name === taskInterface);
  const isIpv6Only = ofTasks.length > 0 && ofTasks.every(({ family }) => family === 'IPv6');
  const bridgeSubnet = freeBridgeSubnet(network);
  return {
    region: word(flags, 'region'),
    datacenter: word(flags, 'datacenter'),
    name: flags.text('name') === '' ? '' : word(flags, 'name'),
    nodePool: flags.text('node-pool') === '' ? '' : word(flags, 'node-pool'),
    bind,
    // The agent advertises a loopback address only if it is configured explicitly.
    advertise: given || (isLoopback(bind) ? bind : alone ? '127.0.0.1' : chosen),
    ...(networkInterface !== '' && { networkInterface }),
    ...(isIpv6Only && { isIpv6Only }),
    ...(bridgeSubnet !== defaultBridgeSubnet && { bridgeSubnet }),
    ports,
    rawExec: flags.bool('raw-exec'),
    ...(flags.bool('ingress') && { ingress: true }),
  };
}

/**
 * Returns the interface of the cluster's private network, if tasks would otherwise get the public address of the default
 * route, and else ''. `own` is this machine's address in the cluster, or '' for the one that the agent chooses.
 */
function clusterInterface(network: NetworkInfo, own: string): string {
  const isDefault = ({ name }: { readonly name: string }): boolean => name === network.defaultInterface;
  const candidates = privateAddresses(network).filter(
    (each) => isDefault(each) || !isContainerInterface(each.name),
  );
  const ofAgent = own || chooseOwnAddress(network, '', { stored: [] });
  const found = candidates.find(({ address }) => address === ofAgent);
  return found && !isDefault(found) && publicAddresses(network).some(isDefault) ? found.name : '';
}

/** Validates `-advertise`, and spells it as the interfaces do; empty if it is not set. */
export function advertisedAddress(flags: Flags<'advertise'>): string {
  if (!flags.has('advertise')) return '';
  const address = flags.text('advertise');
  if (isIP(address) === 0 || isUnspecified(address))
    throw new UsageError(
      `-advertise takes the IP address at which other machines reach this one, without a port, not ${JSON.stringify(address)}`,
    );
  return isIPv6(address) ? new SocketAddress({ address, family: 'ipv6' }).address : address;
}

/** Rejects an address that can't lead to the bound one. A NAT may translate one that the machine lacks. */
export function requireListener(address: string, bind: string, network: NetworkInfo): void {
  if (isUnspecified(bind) || bind === address) return;
  if (isLoopback(bind) || network.addresses.some((each) => each.address === address))
    throw new UsageError(`the agent cannot advertise ${address}, because its bind address is ${bind}`);
}

/** Validates `-network-interface`; empty if it is not set. */
function interfaceOf(flags: Flags<'network-interface'>, network: NetworkInfo): string {
  const name = flags.text('network-interface');
  const names = new Set(network.addresses.map((each) => each.name));
  if (name === '' || names.has(name)) return name;
  throw new UsageError(
    `-network-interface takes an interface that has an address (${[...names].join(', ')}), not ${JSON.stringify(name)}`,
  );
}

function port<Name extends string>(flags: Flags<Name>, name: Name): number {
  const value = flags.int(name);
  if (value < 1 || value > maxPort) throw new UsageError(`-${name} must be between 1 and ${maxPort}`);
  return value;
}

/** Validates a name, which becomes part of DNS names and certificates. */
function word<Name extends string>(flags: Flags<Name>, name: Name): string {
  const value = flags.text(name);
  if (/^[A-Za-z0-9]([A-Za-z0-9._-]{0,126}[A-Za-z0-9])?$/.test(value)) return value;
  throw new UsageError(
    `-${name} must be letters, digits, dots, dashes and underscores (at most 128), not ${JSON.stringify(value)}`,
  );
}

/** The `-new-config` flag of `serai up` and `serai join`, which regenerates an existing agent's missing serai.hcl. */
export const newConfigFlag = {
  'new-config': {
    kind: 'bool',
    help: 'Replace a missing serai.hcl of an existing agent with one made from these flags. Settings that you do not repeat return to their defaults.',
  },
} satisfies FlagSpecs;
