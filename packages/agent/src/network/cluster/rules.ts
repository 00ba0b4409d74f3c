// SPDX-License-Identifier: MPL-2.0
// Plans a node's nftables table for the cluster network. Pure.
//
//   to an allocation       from its named networks, callers that intentions admit, nodes, and its static ports
//   from an allocation     its own source address only; outside, not to container bridges, and only as ../egress allows
//   into the range         only through the tunnel or an allocation's interface, or from a guest (guest-rules.ts)
//
// The node of the destination decides, for every packet that is not a reply, so revoked access ends open connections.
// The caller's node does the same for the connections that it vouches for.

import { createHash } from 'node:crypto';
import type { NetworkEndpoint, NetworkPeer } from '@serai/api';
import { ipv4Number, ipv4Text, nodeAddressesOf, rangeLayout } from '#model';
import { protocolsOf } from '../firewall/bridge-traffic.ts';
import { type NftTable, nftChain } from '../nft-table.ts';
import type { HostPort } from '../ports.ts';
import { mayConnect, type NamePlan, networkZone } from './policy.ts';
import type { NetworkView } from './view.ts';

/** The nftables table of the cluster network. */
export const clusterTable = 'ip serai_cluster';
/** The packet mark that shows that the table has seen a packet. The routing policy rejects packets without it. */
export const filteredMark = '0x1000';
/** The UDP port of a node's link address, at which the kernel responds to probes even while the agent is down. */
export const probePort = 9;
/** The size of the UDP datagram, too small for WireGuard, with which a joining machine tests a relay's port. */
export const portProbeBytes = 9;
/** The prefixes of the names of allocations' interfaces, and of the tunnel. */
export const interfacePrefixes = { alloc: 'sra-', tunnel: 'srw-' } as const;

const hex = (address: string): string => ipv4Number(address).toString(16).padStart(8, '0');
/** Returns a short hash for the name of a set or chain. */
export const digest = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 16);
const allocs = `"${interfacePrefixes.alloc}*"`;
const tunnel = `"${interfacePrefixes.tunnel}*"`;

/** Returns the name of the host's end of an allocation's interface. */
export const allocInterface = (address: string): string => interfacePrefixes.alloc + hex(address);

/** An allocation of this node in the cluster network. */
export interface LocalEndpoint {
  readonly endpoint: NetworkEndpoint;
  readonly isInternal: boolean;
  /** Its static ports. */
  readonly ports: readonly HostPort[];
}

/** The settings of a node that its rules for the cluster network depend on. */
export interface RuleSettings {
  /** The bridge of the network mode `bridge`. */
  readonly bridge: string;
  /** The UDP port of the tunnel. */
  readonly port: number;
}

interface RuleInput extends RuleSettings {
  readonly view: NetworkView;
  readonly self: NetworkPeer;
  readonly local: readonly LocalEndpoint[];
  readonly services: NamePlan['services'];
  /** The addresses of stale instances whose machine does not respond. */
  readonly dead: ReadonlySet<string>;
  /** The callers and destinations whose new connections come from the node's address. */
  readonly vouched: readonly (readonly [string, string])[];
  /** The part of the table for guests, with the map `guests` and the set `guest_sources`. */
  readonly guests: NftTable;
}

type Entries<Field extends keyof NftTable> =
  NftTable[Field] extends ReadonlyMap<string, infer V> ? [string, V][] : never;

const addresses = (elements: readonly string[]) => ({ type: 'ipv4_addr', elements });

/** Returns a node's table for the cluster network. */
export function planRules(input: RuleInput): NftTable {
  const { view, local, services } = input;
  const verdicts = (elements: readonly string[]) => ({ type: 'ipv4_addr : verdict', elements });
  const own = local.map(({ endpoint }) => endpoint);
  const peers = view.all('Peer');
  const served = [...services].filter(([, ready]) => ready.length > 0);
  const sets: Entries<'sets'> = [
    [
      'sources',
      {
        type: 'ifname . ipv4_addr',
        elements: own.map(({ Address }) => `"${allocInterface(Address)}" . ${Address}`),
      },
    ],
    [
      'itself',
      { type: 'ipv4_addr . ipv4_addr', elements: own.map(({ Address }) => `${Address} . ${Address}`) },
    ],
    ['nodes', addresses(peers.map(({ Blocks }) => nodeAddressesOf(Blocks).node))],
    ['services', verdicts(served.map(([address]) => `${address} : goto service_${hex(address)}`))],
    ['dead', addresses([...input.dead])],
    ['vouched', { type: 'ipv4_addr . ipv4_addr', elements: input.vouched.map((pair) => pair.join(' . ')) }],
    ['permitted', verdicts(own.map(({ Address }) => `${Address} : jump by_${hex(Address)}`))],
    ['inbound', verdicts(own.map(({ Address }) => `${Address} : jump to_${hex(Address)}`))],
    [
      'may_leave',
      addresses(local.flatMap(({ endpoint, isInternal }) => (isInternal ? [] : endpoint.Address))),
    ],
  ];
  const chains: Entries<'chains'> = [...filterChains(input), ...verdictChains(input), ...natChains(input)];
  for (const [address, ready] of served) {
    const map = ready.map((each, i) => `${i} : ${each}`).join(', ');
    chains.push([
      `service_${hex(address)}`,
      { rules: [`dnat to numgen inc mod ${ready.length} map { ${map} }`] },
    ]);
  }
  const policy = namespaceRules(input);
  return {
    sets: new Map([...sets, ...policy.sets, ...input.guests.sets]),
    chains: new Map([...chains, ...policy.chains, ...input.guests.chains]),
  };
}

/** Returns who may connect to each allocation of the node, and whom each may call. */
function namespaceRules(input: RuleInput): { sets: Entries<'sets'>; chains: Entries<'chains'> } {
  const { view, local } = input;
  const own = local.map(({ endpoint }) => endpoint);
  const endpoints = view.all('Endpoint');
  const sets: Entries<'sets'> = [];
  const chains: Entries<'chains'> = [];
  for (const [namespace, ofNamespace] of Map.groupBy(own, ({ Namespace }) => Namespace)) {
    const members = endpoints.filter(({ Namespace }) => Namespace === namespace);
    const foreign = endpoints.filter(({ Namespace }) => Namespace !== namespace);
    const setOf = (network: string): string => `network_${digest(networkZone(namespace, network))}`;
    for (const network of new Set(ofNamespace.flatMap(({ Networks }) => Networks ?? [])))
      sets.push([
        setOf(network),
        addresses(
          members.filter(({ Networks }) => Networks?.includes(network)).map(({ Address }) => Address),
        ),
      ]);
    const callable = foreign.filter(({ Callers }) => Callers?.length);
    for (const each of ofNamespace) {
      const callers = each.Callers?.length ? foreign.filter((from) => mayConnect(from, each)) : [];
      const directions = [
        ['to', 'saddr', 'callers', callers],
        ['by', 'daddr', 'callees', callable.filter((to) => mayConnect(each, to))],
      ] as const;
      for (const [chain, field, set, others] of directions) {
        const id = hex(each.Address);
        const names = [...(each.Networks ?? []).map(setOf), ...(others.length > 0 ? [`${set}_${id}`] : [])];
        if (others.length > 0) sets.push([`${set}_${id}`, addresses(others.map(({ Address }) => Address))]);
        chains.push([`${chain}_${id}`, { rules: names.map((name) => `ip ${field} @${name} accept`) }]);
      }
    }
  }
  return { sets, chains };
}

function filterChains({ view, self, bridge, port }: RuleInput): Entries<'chains'> {
  const range = view.head.Range;
  const replies = ['ct direction reply accept', 'ct state related accept'];
  const mark = `meta mark set meta mark | ${filteredMark}`;
  const bridges = [bridge, 'docker0', 'br-*', 'podman*', 'cni-*'];
  const guard = [
    `iifname ${allocs} iifname . ip saddr != @sources drop`,
    `iifname ${allocs} ip daddr 127.0.0.0/8 drop`,
    `iifname ${tunnel} ip saddr != ${range} drop`,
    `iifname ${tunnel} ip daddr != ${range} drop`,
    ...[allocs, tunnel, '"lo"'].map((name) => `iifname ${name} accept`),
    `ip saddr ${range} drop`,
    `ip daddr != ${range} accept`,
    ...bridges.map((name) => `iifname "${name}" ip saddr @guest_sources fib saddr . iif oif exists accept`),
    'drop',
  ];
  const leaving = [
    `iifname != ${allocs} accept`,
    `ip daddr ${range} accept`,
    ...replies,
    'ip saddr @may_leave accept',
    'drop',
  ];
  const forward = [
    `ip saddr != ${range} ip daddr != ${range} accept`,
    'tcp flags & (syn | rst) == syn tcp option maxseg size set rt mtu',
    `iifname ${tunnel} oifname ${tunnel} ${self.Relay ? 'accept' : 'drop'}`,
    ...replies,
    'ct status & dnat == 0 ip saddr vmap @guests',
    'ct status & dnat == 0 ip saddr @guest_sources accept',
    `oifname ${allocs} goto arriving`,
    `iifname != ${allocs} drop`,
    'ip daddr @dead goto refuse',
    `oifname ${tunnel} ct status snat goto vouching`,
  ];
  const input = [
    ...(self.Relay ? [`udp dport ${port} udp length ${portProbeBytes} reject`] : []),
    `ip daddr != ${range} accept`,
    'iifname "lo" accept',
    ...replies,
    `iifname ${allocs} ct status dnat goto refuse`,
    `udp dport ${probePort} reject`,
    'drop',
  ];
  const containers = bridges.map((name) => `oifname "${name}" ct status & dnat == 0 reject`);
  return [
    nftChain('guard', 'filter hook prerouting priority -300', guard),
    nftChain('leaving', 'filter hook prerouting priority -140', leaving),
    nftChain('seen', 'filter hook prerouting priority 10', [
      `ip saddr ${range} ${mark}`,
      `ip daddr ${range} ${mark}`,
    ]),
    nftChain('forward', 'filter hook forward priority -10', [...forward, ...containers]),
    nftChain('input', 'filter hook input priority -10', input),
  ];
}

function verdictChains({ view }: RuleInput): Entries<'chains'> {
  const arriving = [
    `ct status dnat ct original ip daddr != ${view.head.Range} accept`,
    'ip saddr @nodes accept',
    'ip daddr vmap @inbound',
    'goto refuse',
  ];
  return [
    ['arriving', { rules: arriving }],
    ['vouching', { rules: ['ip saddr vmap @permitted', 'goto refuse'] }],
    ['refuse', { rules: ['meta l4proto tcp reject with tcp reset', 'reject'] }],
  ];
}

function natChains({ view, self, local }: RuleInput): Entries<'chains'> {
  const range = view.head.Range;
  const ports = local.flatMap(({ endpoint: { Address }, ports: own }) =>
    own
      .filter(({ hostAddress }) => !hostAddress.includes(':'))
      .flatMap(({ hostAddress, hostPort, port, protocol }) =>
        protocolsOf(protocol).map(
          (p) =>
            `${hostAddress && `ip daddr ${hostAddress} `}${p} dport ${hostPort} dnat to ${Address}:${port}`,
        ),
      ),
  );
  const toPorts = `ip daddr != ${range} fib daddr type local jump ports`;
  const { node } = nodeAddressesOf(self.Blocks);
  const { first, end } = rangeLayout(range).services;
  // The input chain refuses these before their flow is recorded. Older kernels can't reject before routing.
  const unserved = `iifname ${allocs} ip daddr ${ipv4Text(first)}-${ipv4Text(end - 1)} dnat to ${node}`;
  const masquerade = [
    `ip saddr . ip daddr @vouched snat to ${node}`,
    `ip saddr @guest_sources ip daddr ${range} ct status & dnat == 0 snat to ${node}`,
    `ip saddr ${range} ip daddr != ${range} masquerade`,
    `oifname ${allocs} ip saddr 127.0.0.0/8 masquerade`,
    'ip saddr . ip daddr @itself masquerade',
  ];
  return [
    ['ports', { rules: ports }],
    nftChain('translate', 'nat hook prerouting priority -101', [
      `iifname ${allocs} ip daddr vmap @services`,
      unserved,
      `ip daddr != 127.0.0.0/8 ${toPorts}`,
    ]),
    nftChain('translate_local', 'nat hook output priority -101', [toPorts]),
    nftChain('translate_source', 'nat hook postrouting priority 99', masquerade),
  ];
}
