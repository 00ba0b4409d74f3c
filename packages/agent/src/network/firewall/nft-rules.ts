// SPDX-License-Identifier: MPL-2.0
// Renders the agent's firewall policy as an nftables table, for hosts without iptables. Pure.

import { type NftChain, type NftTable, nftChain } from '../nft-table.ts';
import { type BridgeTraffic, type IpFamily, protocolsOf } from './bridge-traffic.ts';
import { type FilteredPort, type NodePort, privateSources, type TaskAccess } from './task-access.ts';

const keywordOf = (family: IpFamily): string => (family === 'ipv4' ? 'ip' : 'ip6');

/** Returns the name of an agent's firewall table. `owner` identifies the agent. */
export const firewallTableName = (family: IpFamily, owner: string): string =>
  `${keywordOf(family)} serai_${owner}`;

/** Returns the table that allows `traffic` on the allocation bridge and enforces the allow lists of `access`, if one is needed. */
export function firewallTable(traffic?: BridgeTraffic, access?: TaskAccess): NftTable | undefined {
  const chains = new Map([
    ...(traffic ? bridgeChains(traffic) : []),
    ...(access ? [...limitChains(access), ...guardChains(access)] : []),
  ]);
  return chains.size > 0 ? { sets: new Map(), chains } : undefined;
}

/** Formats an anonymous nftables set. */
export const nftSet = (elements: readonly string[]): string => `{ ${elements.join(', ')} }`;

/** Returns the nftables values that match some interfaces. Older versions allow no wildcard in a set. */
export function interfaceMatches(names: readonly string[]): string[] {
  const { exact = [], wildcards = [] } = Object.groupBy(
    names.map((name) => `"${name}"`),
    (name) => (name.includes('*') ? 'wildcards' : 'exact'),
  );
  return [nftSet(exact), ...wildcards];
}

/** Returns the nftables match for TCP and UDP packets to a port of the node. */
export function nftPortMatch(
  family: IpFamily,
  { hostAddress, hostPort }: NodePort,
  protocol = '{ tcp, udp }',
): string {
  const at = hostAddress === '' ? 'fib daddr type local' : `${keywordOf(family)} daddr ${hostAddress}`;
  return `${at} meta l4proto ${protocol} th dport ${hostPort}`;
}

/** The allow list applies before any address translation, so it doesn't matter which program publishes a port. */
function limitChains({ family, interfaces, engineInterfaces, limit }: TaskAccess): NftChain[] {
  if (!limit) return [];
  const names = (list: readonly string[]): string => nftSet(list.map((name) => `"${name}"`));
  return [
    nftChain('sources', '', [
      'ct direction reply return',
      ...interfaceMatches(['lo', ...interfaces]).map((match) => `iifname ${match} return`),
      ...limit.allowFrom.map((network) => `${keywordOf(family)} saddr ${network} return`),
      'drop',
    ]),
    nftChain(
      'published',
      'filter hook prerouting priority -150',
      limit.ports.map((port) => `${nftPortMatch(family, port)} jump sources`),
    ),
    nftChain('routed', 'filter hook forward priority -150', [
      `oifname ${names(engineInterfaces)} ct state new ct status & dnat == 0 jump sources`,
    ]),
  ];
}

function guardChains({ family, interfaces, guard }: TaskAccess): NftChain[] {
  if (!guard) return [];
  const ip = keywordOf(family);
  return [
    nftChain('nodes', '', [
      ...interfaceMatches(['lo', ...interfaces]).map((match) => `iifname ${match} return`),
      ...guard.allowFrom.map((network) => `${ip} saddr ${network} return`),
      'drop',
    ]),
    nftChain('guarded', 'filter hook prerouting priority -150', [
      'ct state established,related return',
      ...guard.ports.map((port) => `${nftPortMatch(family, port)} jump nodes`),
      ...guard.dynamicPorts.map(
        (port) => `${nftPortMatch(family, port)} ${ip} saddr != ${nftSet(privateSources[family])} jump nodes`,
      ),
      ...guard.filteredPorts.flatMap((port) => filterRules(port, family)),
    ]),
  ];
}

/** Repeats the host firewall's rules for a published port. A denied source still passes if it is one of the cluster's nodes. */
function filterRules(port: FilteredPort, family: IpFamily): string[] {
  return port.rules.map(({ network, interfaceName, isAccepted }) =>
    [
      ...(network ? [`${keywordOf(family)} saddr ${network}`] : []),
      ...(interfaceName ? [`iifname "${interfaceName}"`] : []),
      nftPortMatch(family, port, port.protocol),
      isAccepted ? 'return' : 'goto nodes',
    ].join(' '),
  );
}

function bridgeChains(traffic: BridgeTraffic): NftChain[] {
  return [
    nftChain(
      'ports',
      '',
      traffic.published.flatMap((port) => portRules(port, traffic.family)),
    ),
    nftChain('prerouting', 'nat hook prerouting priority -100', ['fib daddr type local jump ports']),
    nftChain('output', 'nat hook output priority -100', ['fib daddr type local jump ports']),
    nftChain('postrouting', 'nat hook postrouting priority 100', masqueradeRules(traffic)),
    nftChain('forward', 'filter hook forward priority 0', forwardRules(traffic)),
    nftChain('input', 'filter hook input priority 0', inputRules(traffic)),
  ];
}

function portRules(
  { allocId, hostAddress, hostPort, address, port, protocol }: BridgeTraffic['published'][number],
  family: BridgeTraffic['family'],
): string[] {
  const ip = family === 'ipv4' ? 'ip' : 'ip6';
  const to = family === 'ipv4' ? `${address}:${port}` : `[${address}]:${port}`;
  const at = hostAddress === '' ? '' : `${ip} daddr ${hostAddress} `;
  return protocolsOf(protocol).map((p) => `${at}${p} dport ${hostPort} dnat to ${to} comment "${allocId}"`);
}

function masqueradeRules({ family, bridge, subnet }: BridgeTraffic): string[] {
  const ip = family === 'ipv4' ? 'ip' : 'ip6';
  const [loopback, groups] = family === 'ipv4' ? ['127.0.0.0/8', '224.0.0.0/4'] : ['::1', 'ff00::/8'];
  return [
    `oifname "${bridge}" ${ip} saddr ${loopback} masquerade`,
    `oifname "${bridge}" ${ip} saddr ${subnet} ct status dnat masquerade`,
    `oifname "${bridge}" return`,
    `${ip} saddr ${subnet} ${ip} daddr != ${groups} masquerade`,
  ];
}

function forwardRules({ family, bridge, subnet, open }: BridgeTraffic): string[] {
  const ip = family === 'ipv4' ? 'ip' : 'ip6';
  return [
    // Only other machines and allocations pass this chain, and a port on the loopback is not for them.
    ...(family === 'ipv4'
      ? [`oifname "${bridge}" ct status dnat ct original ip daddr 127.0.0.0/8 drop`]
      : []),
    `oifname "${bridge}" ct state established,related accept`,
    `oifname "${bridge}" ct status dnat accept`,
    ...open.flatMap(({ address, port, protocol }) =>
      protocolsOf(protocol).map(
        (p) => `iifname "${bridge}" oifname "${bridge}" ${ip} daddr ${address} ${p} dport ${port} accept`,
      ),
    ),
    `oifname "${bridge}" reject`,
    `iifname "${bridge}" ${ip} saddr ${subnet} accept`,
    `iifname "${bridge}" drop`,
  ];
}

function inputRules({ family, bridge }: BridgeTraffic): string[] {
  if (family === 'ipv6') return [];
  return [
    `iifname "${bridge}" ip saddr 127.0.0.0/8 drop`,
    `iifname "${bridge}" ip daddr 127.0.0.0/8 ct state established,related accept`,
    `iifname "${bridge}" ip daddr 127.0.0.0/8 ct status dnat accept`,
    `iifname "${bridge}" ip daddr 127.0.0.0/8 drop`,
  ];
}
