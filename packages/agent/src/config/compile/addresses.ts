// SPDX-License-Identifier: MPL-2.0
// Resolves the agent's bind and advertise addresses, expanding templates and applying defaults.

import { joinHostPort, splitHostPort } from '#base';
import { isLoopback, isUnspecified } from '../address/ip.ts';
import type { NetworkInfo } from '../address/network.ts';
import { chooseOwnAddress } from '../address/own-address.ts';
import { arrivalAddress } from '../address/peer-listener.ts';
import { expandAddressTemplate, TemplateError } from '../address/template.ts';
import type { AgentSettings } from '../schema/agent.ts';
import type { ConfigProblems } from './problems.ts';

/** The local addresses on which the agent listens for HTTP, RPC and gossip. */
export interface BindAddresses {
  /** One or several. */
  readonly http: readonly string[];
  readonly rpc: string;
  readonly serf: string;
}

/** The addresses that the agent advertises for HTTP, RPC and gossip, each as `host:port`. */
export interface AdvertiseAddresses {
  readonly http: string;
  readonly rpc: string;
  readonly serf: string;
}

interface Context {
  readonly settings: AgentSettings;
  readonly network: NetworkInfo;
  readonly problems: ConfigProblems;
  readonly dev: boolean;
}

/**
 * Resolves the agent's bind and advertise addresses. `0.0.0.0` includes IPv6, as it always does in Nomad, where an IPv6
 * address is advertised.
 */
export function agentAddresses(context: Context): {
  readonly bind: BindAddresses;
  readonly advertised: AdvertiseAddresses;
} {
  const given = bindAddresses(context);
  const advertised = advertiseAddresses(given, context);
  const widened = (name: keyof AdvertiseAddresses, host: string): string =>
    host === '0.0.0.0' && advertised[name].startsWith('[') ? '::' : host;
  const http = [...new Set(given.http.map((host) => widened('http', host)))];
  return { bind: { http, rpc: widened('rpc', given.rpc), serf: widened('serf', given.serf) }, advertised };
}

/** The local addresses on which gossip and etcd listen. */
export interface PeerAddresses {
  readonly gossip: string;
  readonly etcd: string;
}

/**
 * Narrows the ports that only other servers need to the address that they reach, unless the configuration names one.
 * With `tls.auto`, `bind_addr` is what "serai up" wrote for the API.
 */
export function peerAddresses(
  { bind, advertised }: ReturnType<typeof agentAddresses>,
  { settings, network, problems }: Context,
): PeerAddresses {
  const narrowed = (name: 'rpc' | 'serf', target: string): string => {
    const isNamed = settings.addresses[name] !== '' || (problems.isSet('bind_addr') && !settings.tls.auto);
    if (isNamed || !isUnspecified(bind[name])) return bind[name];
    return arrivalAddress(splitHostPort(target)?.host ?? '', network) ?? bind[name];
  };
  return {
    gossip: narrowed('serf', advertised.serf),
    etcd: narrowed('rpc', settings.server.state.peerAddress || advertised.rpc),
  };
}

/** Resolves the agent's bind addresses from `bind_addr` and the `addresses` block. */
function bindAddresses(context: Context): BindAddresses {
  const { settings } = context;
  const fallback = expandOne('bind_addr', settings.bindAddr, context);
  const http = expandAddressSetting('addresses.http', settings.addresses.http, context)
    .split(/\s+/)
    .filter((each) => each !== '');
  return {
    http: http.length > 0 ? http : [fallback],
    rpc: expandOne('addresses.rpc', settings.addresses.rpc, context) || fallback,
    serf: expandOne('addresses.serf', settings.addresses.serf, context) || fallback,
  };
}

/** Resolves the agent's advertise addresses from the `advertise` block, defaulting to the bind addresses. */
function advertiseAddresses(bind: BindAddresses, context: Context): AdvertiseAddresses {
  const { ports } = context.settings;
  // Of several, one that others can reach.
  const http = bind.http.find((each) => !isLoopback(each)) ?? bind.http[0] ?? '';
  return {
    http: advertised('http', { bind: http, port: ports.http }, context),
    rpc: advertised('rpc', { bind: bind.rpc, port: ports.rpc }, context),
    // Only servers gossip.
    serf: context.settings.server.enabled
      ? advertised('serf', { bind: bind.serf, port: ports.serf }, context)
      : '',
  };
}

/** Expands the address templates in a configuration value. On an error, reports it and returns ''. */
export function expandAddressSetting(
  path: string,
  text: string,
  context: Pick<Context, 'network' | 'problems'>,
): string {
  try {
    const result = expandAddressTemplate(text, context.network);
    if (text.trim() !== '' && result === '') {
      context.problems.error(
        path,
        `the address template ${JSON.stringify(text)} of ${path} found no address on this machine`,
      );
    }
    return result;
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error;
    context.problems.error(path, `${path}: ${error.message}`);
    return '';
  }
}

function expandOne(path: string, text: string, context: Context): string {
  const addresses = expandAddressSetting(path, text, context).split(/\s+/);
  if (addresses.length > 1) {
    context.problems.error(
      path,
      `${path} resolves to multiple addresses (${addresses.join(', ')}), but only one is allowed`,
    );
  }
  return addresses[0] ?? '';
}

function advertised(
  name: keyof AdvertiseAddresses,
  own: { bind: string; port: number },
  context: Context,
): string {
  const path = `advertise.${name}`;
  const written = context.settings.advertise[name];
  if (written !== '')
    return explicitAddress(path, { text: expandOne(path, written, context), port: own.port }, context);
  if (isLoopback(own.bind)) {
    if (!context.dev) {
      context.problems.error(
        context.problems.isSet(`addresses.${name}`) ? `addresses.${name}` : 'bind_addr',
        `Defaulting advertise to localhost is unsafe, please set advertise manually: ${path} is not set and ${own.bind} is bound`,
      );
    }
    return joinHostPort(own.bind, own.port);
  }
  if (!isUnspecified(own.bind)) return joinHostPort(own.bind, own.port);
  return joinHostPort(ownAddress(path, context), own.port);
}

function explicitAddress(path: string, given: { text: string; port: number }, context: Context): string {
  if (given.text === '') return '';
  const parts = splitHostPort(given.text);
  if (!parts || parts.host === '') {
    context.problems.error(
      path,
      `${path} ${JSON.stringify(given.text)} is not an address: use host or host:port`,
    );
    return '';
  }
  if (isUnspecified(parts.host)) {
    context.problems.error(
      path,
      `${path} ${given.text} is not advertisable: others can't reach it; give an address of this machine`,
    );
  }
  return joinHostPort(parts.host, parts.port ?? given.port);
}

/** Returns the host that an agent advertises for a port by its own choice, or undefined if its configuration decides. */
export function chosenAddress(
  config: Pick<AgentSettings, 'advertise'> & {
    readonly bind: BindAddresses;
    readonly advertised: AdvertiseAddresses;
  },
  name: keyof AdvertiseAddresses,
): string | undefined {
  const isChosen = config.advertise[name] === '' && [config.bind[name]].flat().some(isUnspecified);
  return (isChosen && splitHostPort(config.advertised[name])?.host) || undefined;
}

function ownAddress(path: string, context: Context): string {
  const { network, settings } = context;
  const history = settings.dataDir === '' ? undefined : network.historyOf?.(settings.dataDir);
  const found = chooseOwnAddress(network, settings.client.bridgeNetworkName, history ?? { stored: [] });
  if (found) return found;
  if (context.dev) return '127.0.0.1';
  context.problems.error(path, `no address of this machine could be found to advertise, please set ${path}`);
  return '127.0.0.1';
}
