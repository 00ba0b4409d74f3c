// SPDX-License-Identifier: MPL-2.0
// Plans a node's nftables table for outbound rules. Pure.
//
// It jumps the first packet of each connection, before address translation:
//
//   from_<allocation>   jumps to its rules, which accept or return; what returns is counted and dropped
//   rules_<hash>        DNS, the catalog, the ingress and the namespace's own ports, then the rules of `egressRules`
//   to_<allocation>     for a denied port of this node: accepts it after all if the listener is a task of the namespace
//   via_<allocation>    the same for a published port, by the address that it is translated to
//
// It drops rather than rejects, so that a repeated packet passes once a new port or grant is known.

import type { EgressPolicy, EgressView } from '@serai/api';
import { type EgressPlaces, type EgressRule, egressPlaces } from '#model';
import { cgroupLevels } from '../cluster/guest-rules.ts';
import { digest } from '../cluster/rules.ts';
import { type NftChain, type NftSet, type NftTable, nftChain } from '../nft-table.ts';
import { denialSet, denialSetName } from './denials.ts';
import type { EgressSource, Sender } from './senders.ts';

/** An allocation with the rules that apply to it. */
export interface RuledSender extends Sender {
  readonly rules: readonly EgressRule[];
  readonly ownPorts: EgressPolicy['OwnPorts'];
}

/** What every task may reach on its node and through it. */
export interface OpenServices {
  /** The host's DNS servers. */
  readonly resolvers: readonly string[];
  /** The ports of the catalog and the ingress on this node. */
  readonly localPorts: readonly number[];
  /** The cluster network's range, if its own table is in place. */
  readonly clusterRange: string;
}

interface TableInput extends OpenServices {
  readonly ruled: readonly RuledSender[];
  /** All allocations, since a task reaches those of its namespace. Cgroups are relative to /sys/fs/cgroup. */
  readonly senders: readonly Sender[];
  readonly places: EgressPlaces;
  readonly ingresses: EgressView['Ingresses'];
  readonly matchesCgroups: boolean;
}

interface Parts {
  readonly sets: Map<string, NftSet>;
  readonly chains: Map<string, NftChain[1]>;
}

const families = [
  { ip: 'ip', type: 'ipv4_addr', has: (address: string) => !address.includes(':') },
  { ip: 'ip6', type: 'ipv6_addr', has: (address: string) => address.includes(':') },
] as const;
const transport = 'meta l4proto { tcp, udp }';
/** Connection tracking may have missed the start of a connection, so TCP's flags decide too. */
const notFirst = ['ct state established,related accept', 'tcp flags & (syn | ack) != syn accept'];

const sourcesOf = (senders: readonly Sender[]): EgressSource[] =>
  senders.flatMap(({ sources }) => sources ?? []);
const cgroupsOf = (senders: readonly Sender[]): string[] =>
  sourcesOf(senders).flatMap(({ cgroup }) => (cgroup ? `"${cgroup}"` : []));
const byCgroup = (map: string): string[] =>
  cgroupLevels.map((level) => `socket cgroupv2 level ${level} vmap @${map}`);
/** Cgroups are always in maps, which are not listed with the denials: nft searches the whole hierarchy to print each one. */
const cgroupMap = (cgroups: readonly string[], verdict: string, onChange: 'refill' | 'keep'): NftSet => ({
  type: 'cgroupsv2 : verdict',
  elements: cgroups.map((cgroup) => `${cgroup} : ${verdict}`),
  onChange,
});
/** The connection mark that hands the decision to the chains after address translation. */
const markOf = ({ allocId }: Sender): string => `0x${digest(allocId).slice(0, 8)}`;

/** Adds a set for each address family, and returns a rule for each that accepts its elements. */
function acceptAll(
  { sets }: Parts,
  name: string,
  entries: readonly (readonly [address: string, protocol?: string, port?: number])[],
  { hasPorts }: { readonly hasPorts: boolean },
): string[] {
  return families.map(({ ip, type, has }) => {
    const elements = entries.filter(([address]) => has(address)).map((entry) => entry.join(' . '));
    sets.set(`${name}_${ip}`, { type: hasPorts ? `${type} . inet_proto . inet_service` : type, elements });
    return `${ip} daddr ${hasPorts ? '. meta l4proto . th dport ' : ''}@${name}_${ip} accept`;
  });
}

/** Returns the nftables rules for one outbound rule. A `place` is a named set of networks. A denial returns to the caller. */
function ruleLines({ to, ports, isAllowed }: EgressRule): string[] {
  const ofPlace = (place: string): string[] => [
    ...(place === 'node' ? ['fib daddr type local'] : []),
    ...families.map(({ ip }) => `${ip} daddr @${place}_${ip}`),
  ];
  const destinations =
    'place' in to ? ofPlace(to.place) : [`${to.network.includes(':') ? 'ip6' : 'ip'} daddr ${to.network}`];
  // One rule for each range, since nft rejects overlapping ones in a set.
  const services = ports?.map(
    ([first, last]) => ` ${transport} th dport ${first === last ? first : `${first}-${last}`}`,
  );
  return destinations.flatMap((destination) =>
    (services ?? ['']).map((service) => `${destination}${service} ${isAllowed ? 'accept' : 'return'}`),
  );
}

/** Adds an address set for each named destination (place), and the chain that accepts what every task may reach. */
function addCommon(
  parts: Parts,
  { places, resolvers, localPorts, clusterRange, ingresses }: TableInput,
): void {
  for (const place of egressPlaces)
    for (const { ip, type, has } of families)
      parts.sets.set(`${place}_${ip}`, {
        type,
        options: 'flags interval; auto-merge;',
        elements: places[place].filter(has),
        onChange: 'refill',
      });
  const open = [
    ...resolvers.flatMap((address) => ['tcp', 'udp'].map((protocol) => [address, protocol, 53] as const)),
    ...(ingresses ?? []).map(({ Address, Port }) => [Address, 'tcp', Port] as const),
  ];
  const rules = [
    'icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept',
    ...(clusterRange ? [`ip daddr ${clusterRange} accept`] : []),
    `fib daddr type local ${transport} th dport { ${[...new Set([53, ...localPorts])].join(', ')} } accept`,
    ...acceptAll(parts, 'open', open, { hasPorts: true }),
  ];
  parts.chains.set('common', { rules });
}

/** Adds the chain with an allocation's rules, unless another has the same, and returns its name. */
function addRules(
  parts: Parts,
  { namespace, rules, ownPorts }: RuledSender,
  neighbors: readonly Sender[],
): string {
  const name = `rules_${digest(JSON.stringify([namespace, rules]))}`;
  if (parts.chains.has(name)) return name;
  const id = digest(namespace);
  const ports = (ownPorts ?? []).map(({ Address, Protocol, Port }) => [Address, Protocol, Port] as const);
  const addresses = sourcesOf(neighbors.filter(({ isCluster }) => !isCluster))
    .flatMap((source) => source.addresses ?? [])
    .map((address) => [address] as const);
  const own = [
    ...acceptAll(parts, `ports_${id}`, ports, { hasPorts: true }),
    ...acceptAll(parts, `addresses_${id}`, addresses, { hasPorts: false }),
  ];
  parts.chains.set(name, { rules: ['jump common', ...own, ...rules.flatMap(ruleLines)] });
  return name;
}

/**
 * Adds the chain that accepts a connection to a listener of a namespace, and returns its name. A socket in TIME_WAIT hides
 * the listener and has no cgroup, so the ports that recently passed are remembered for that case.
 */
function addListeners({ sets, chains }: Parts, namespace: string, cgroups: readonly string[]): string {
  const name = `listeners_${digest(namespace)}`;
  sets.set(name, cgroupMap(cgroups, `goto ${name}_found`, 'refill'));
  const remember = families.map(({ ip, type }) => {
    const options = 'flags dynamic, timeout; timeout 2m; gc-interval 1m; size 1024;';
    sets.set(`${name}_${ip}`, { type: `${type} . inet_service`, options, elements: [], onChange: 'keep' });
    return `meta l4proto tcp update @${name}_${ip} { ${ip} daddr . tcp dport }`;
  });
  chains.set(`${name}_found`, { rules: [...remember, 'accept'] });
  const rules = [
    ...byCgroup(name),
    // Matches any other listener.
    'socket wildcard { 0, 1 } return',
    ...families.map(({ ip }) => `${ip} daddr . tcp dport @${name}_${ip} accept`),
    // Nothing listens, as while a task waits for its neighbor.
    'meta l4proto tcp reject with tcp reset',
    'reject',
  ];
  chains.set(name, { rules });
  return name;
}

/** Adds the chains of a namespace's allocations. What they share is worked out once. */
function addNamespace(
  parts: Parts,
  namespace: string,
  { ruled, neighbors }: { readonly ruled: readonly RuledSender[]; readonly neighbors: readonly Sender[] },
): void {
  const cgroups = cgroupsOf(neighbors);
  const listeners = cgroups.length > 0 ? [`jump ${addListeners(parts, namespace, cgroups)}`] : [];
  const backends = sourcesOf(neighbors).flatMap(({ addresses }) =>
    (addresses ?? []).map((each) => [each] as const),
  );
  const published = acceptAll(parts, `backends_${digest(namespace)}`, backends, { hasPorts: false });
  const jumps = new Map<RuledSender['rules'], string>();
  for (const sender of ruled) {
    const applyRules = jumps.get(sender.rules) ?? `jump ${addRules(parts, sender, neighbors)}`;
    jumps.set(sender.rules, applyRules);
    addSender(parts, sender, { applyRules, listeners, published });
  }
}

/**
 * Adds an allocation's nftables chains. `from_` applies its rules, and marks a denied connection to this node for a second
 * check: `to_` (listeners) and `via_` (published ports) accept it if it leads to the same namespace.
 */
function addSender(
  parts: Parts,
  sender: Sender,
  { applyRules, listeners, published }: { applyRules: string; listeners: string[]; published: string[] },
): void {
  const id = digest(sender.allocId);
  const mark = markOf(sender);
  const count = families.flatMap(({ ip, type }) => {
    const set = denialSetName(sender.allocId, ip);
    parts.sets.set(set, denialSet(type));
    return ['tcp', 'udp'].map(
      (protocol) =>
        `meta l4proto ${protocol} update @${set} { ct original ${ip} daddr . meta l4proto . ct original proto-dst counter }`,
    );
  });
  parts.chains.set(`deny_${id}`, { rules: [...count, 'drop'] });
  const deny = `goto deny_${id}`;
  const defer = `ct state new ${transport} fib daddr type local ct mark set ${mark} accept`;
  parts.chains.set(`from_${id}`, { rules: [`ct mark ${mark} ct mark set 0`, applyRules, defer, deny] });
  parts.chains.set(`to_${id}`, { rules: [...listeners, deny] });
  parts.chains.set(`via_${id}`, { rules: [...published, deny] });
}

/** Adds the chains that send each new connection to its allocation's chain, by MAC address, IP address or cgroup. */
function addSources({ sets, chains }: Parts, { ruled, senders, matchesCgroups }: TableInput): void {
  const map = (name: string, type: string, keysOf: (source: EgressSource) => readonly string[]): NftSet => {
    const pairs = ruled.flatMap(({ allocId, sources }) =>
      (sources ?? []).flatMap(keysOf).map((key) => [key, `${key} : goto from_${digest(allocId)}`] as const),
    );
    const set = { type: `${type} : verdict`, elements: [...new Map(pairs).values()] };
    sets.set(name, set);
    return set;
  };
  map('macs', 'ether_addr', ({ mac }) => (mac ? [mac] : []));
  for (const { ip, type, has } of families)
    map(`sources_${ip}`, type, ({ mac, addresses }) => (mac ? [] : (addresses ?? []).filter(has)));
  const arriving = ['ether saddr vmap @macs', ...families.map(({ ip }) => `${ip} saddr vmap @sources_${ip}`)];
  chains.set(...nftChain('arriving', 'filter hook prerouting priority -150', [...notFirst, ...arriving]));
  if (!matchesCgroups) return;
  const cgroups = map('cgroups', 'cgroupsv2', ({ cgroup }) => (cgroup ? [`"${cgroup}"`] : []));
  // A task whose rules were lifted stays in `former_cgroups`, which drops packets, so it must be accepted first.
  const exempt = new Set(cgroupsOf(senders)).difference(new Set(cgroupsOf(ruled)));
  const elements = [...cgroups.elements, ...Array.from(exempt, (cgroup) => `${cgroup} : accept`)];
  sets.set('cgroups', { ...cgroups, elements, onChange: 'refill' });
  // A socket keeps its cgroup when it is passed on and outlives its task.
  sets.set('former_cgroups', cgroupMap(cgroupsOf(ruled), 'drop', 'keep'));
  const leaving = [...notFirst, ...byCgroup('cgroups'), ...byCgroup('former_cgroups')];
  chains.set(...nftChain('leaving', 'filter hook output priority -150', leaving));
}

/** Returns a node's nftables table for outbound rules. `senders` are all allocations, and `ruled` are those with rules. */
export function planEgressTable(input: TableInput): NftTable {
  const parts: Parts = { sets: new Map(), chains: new Map() };
  addCommon(parts, input);
  const byNamespace = Map.groupBy(input.senders, ({ namespace }) => namespace);
  for (const [namespace, ruled] of Map.groupBy(input.ruled, ({ namespace }) => namespace))
    addNamespace(parts, namespace, { ruled, neighbors: byNamespace.get(namespace) ?? [] });
  addSources(parts, input);
  for (const chain of ['to', 'via']) {
    const elements = input.ruled.map(
      (sender) => `${markOf(sender)} : goto ${chain}_${digest(sender.allocId)}`,
    );
    parts.sets.set(`marks_${chain}`, { type: 'mark : verdict', elements });
  }
  // A published port is translated, and so never reaches the input chain.
  const translated = [...notFirst, 'ct status dnat ct mark vmap @marks_via'];
  const hooks = [
    nftChain('translated', 'filter hook prerouting priority -99', translated),
    nftChain('translated_local', 'filter hook output priority -99', translated),
    nftChain('input', 'filter hook input priority -20', [...notFirst, 'ct mark vmap @marks_to']),
  ];
  return { sets: parts.sets, chains: new Map([...parts.chains, ...hooks]) };
}
