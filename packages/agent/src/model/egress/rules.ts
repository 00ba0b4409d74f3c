// SPDX-License-Identifier: MPL-2.0
// Turns a namespace's `egress` block into an ordered list of rules, of which the first that matches decides. A node's
// firewall, its checks and downloads, and the servers' explanations all use this list. Pure.

import {
  broadEgressGrants,
  type EgressDenial,
  type EgressGrant,
  formatEgressGrant,
  type NamespaceEgress,
} from '@serai/api';
import { parseCidr, shellQuote } from '#base';
import { type EgressPlace, networkHas } from './places.ts';

/** The first and the last port of a range. */
export type PortSpan = readonly [number, number];

/** A verdict on a place or a network. Without `ports`, it covers all traffic. */
export interface EgressRule {
  readonly to: { readonly place: EgressPlace } | { readonly network: string };
  readonly ports?: readonly PortSpan[];
  readonly isAllowed: boolean;
}

/** What decides which rules apply to an allocation. */
export interface EgressSubject {
  readonly isConfined: boolean;
  readonly isCluster: boolean;
}

/** What `nodes` and `private` leave closed. `nodes` opens these ports only if it names them. */
interface ClosedPorts {
  readonly server: readonly number[];
  /** From cluster mode, `private` does not cover link-local addresses, among which a cloud may have further services. */
  readonly isCluster?: boolean;
  /** For an allocation in cluster mode: the range of dynamic ports, and the static ports that are exempt from it. */
  readonly dynamic?: { readonly range: PortSpan; readonly except: readonly number[] };
}

/** `private` leaves these ports of link-local addresses closed, since not every cloud's metadata service is known. */
const metadataPorts = [80, 443].map((port): PortSpan => [port, port]);

/** Whether a job obeys its namespace's outbound rules. */
export const obeysEgress = ({ ConfinedOnly }: NamespaceEgress, isConfined: boolean): boolean =>
  isConfined || !ConfinedOnly;

/**
 * Returns the outbound rules of an allocation, if any. One that is exempt from its namespace's rules still gets rules if its
 * network mode is `cluster`: they also allow all private networks and the nodes.
 */
export function egressFor(
  egress: NamespaceEgress,
  { isConfined, isCluster }: EgressSubject,
  isEnforced: boolean,
): NamespaceEgress | undefined {
  if (isEnforced && obeysEgress(egress, isConfined)) return egress;
  return isCluster
    ? { Allow: [...(egress.Allow ?? []), ...broadEgressGrants], ConfinedOnly: true }
    : undefined;
}

/** Parses `5432` or `8000-8100`. */
export function parsePortSpan(text: string): PortSpan | undefined {
  const [, first, last = first] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(text) ?? [];
  const span = [Number(first), Number(last)] as const;
  return span[0] >= 1 && span[0] <= span[1] && span[1] <= 65_535 ? span : undefined;
}

function isSingleAddress(to: string): boolean {
  const cidr = parseCidr(to, { prefixOptional: true });
  return cidr !== undefined && cidr.prefix === cidr.address.length * 8;
}

function withoutPorts([first, last]: PortSpan, ports: readonly number[]): PortSpan[] {
  const inside = [...new Set(ports)].filter((port) => port >= first && port <= last).sort((a, b) => a - b);
  const starts = [first, ...inside.map((port) => port + 1)];
  return starts.map((start, i): PortSpan => [start, (inside[i] ?? last + 1) - 1]).filter(([a, b]) => a <= b);
}

/**
 * Returns the rules for an `egress` block. The first match decides, so each denial is overridden only by the narrower grants
 * before it. `reserved` means link-local and multicast addresses, and `task` those of a node's container networks.
 */
export function egressRules({ Allow, Internet }: NamespaceEgress, closed: ClosedPorts): EgressRule[] {
  const grants = Allow ?? [];
  const allow = (to: EgressRule['to'], { Ports }: EgressGrant): EgressRule => ({
    to,
    ...(Ports?.length ? { ports: Ports.map(parsePortSpan).filter((span) => span !== undefined) } : {}),
    isAllowed: true,
  });
  const deny = (place: EgressPlace): EgressRule => ({ to: { place }, isAllowed: false });
  const networks = grants.filter(({ To }) => To !== 'nodes' && To !== 'private');
  const ofNetworks = ({ isSingle }: { isSingle: boolean }): EgressRule[] =>
    networks
      .filter(({ To }) => isSingleAddress(To) === isSingle)
      .map((grant) => allow({ network: grant.To }, grant));
  const ofNodes = ({ hasPorts }: { hasPorts: boolean }): EgressRule[] =>
    grants
      .filter(({ To, Ports }) => To === 'nodes' && Boolean(Ports?.length) === hasPorts)
      .map((grant) => allow({ place: 'node' }, grant));
  const ofPrivate = (place: EgressPlace): EgressRule[] =>
    grants.filter(({ To }) => To === 'private').map((grant) => allow({ place }, grant));
  const ofReserved = closed.isCluster ? [] : ofPrivate('reserved');
  const closedPorts = [
    ...closed.server.map((port): PortSpan => [port, port]),
    ...(closed.dynamic ? withoutPorts(closed.dynamic.range, closed.dynamic.except) : []),
  ];
  return [
    ...ofNetworks({ isSingle: true }),
    deny('metadata'),
    ...ofNodes({ hasPorts: true }),
    ...(closedPorts.length > 0 ? [{ ...deny('node'), ports: closedPorts }] : []),
    ...ofNodes({ hasPorts: false }),
    deny('node'),
    deny('task'),
    ...ofNetworks({ isSingle: false }),
    ...(ofReserved.length > 0 ? [{ ...deny('reserved'), ports: metadataPorts }, ...ofReserved] : []),
    deny('reserved'),
    ...ofPrivate('private'),
    deny('private'),
    { to: { place: 'internet' }, isAllowed: Internet !== false },
  ];
}

/** An IP address with its place. Without a port, only the rules for all traffic apply. */
export interface EgressTarget {
  readonly address: string;
  readonly port: number | undefined;
  readonly place: string;
}

/** Whether the first matching rule allows a connection. Without a port, it is 0, which only rules for all ports match. */
export function allowsEgress(
  rules: readonly EgressRule[],
  { address, port = 0, place }: EgressTarget,
): boolean {
  const matches = ({ to, ports }: EgressRule): boolean =>
    ('place' in to ? to.place === place : networkHas(to.network, address)) &&
    (ports?.some(([first, last]) => port >= first && port <= last) ?? true);
  return rules.find(matches)?.isAllowed === true;
}

/** Returns the command that allows a namespace one connection. A task that moves needs a node's port on every node. */
export function allowEgressCommand(namespace: string, { address, port, place }: EgressTarget): string {
  const To = place === 'node' ? 'nodes' : address;
  const grant = formatEgressGrant({ To, Ports: port ? [String(port)] : null });
  return `serai namespace egress -allow=${shellQuote(grant)} ${namespace}`;
}

/** Returns the destination of a denial. */
export const deniedTarget = ({ Address, Port, Place }: EgressDenial): EgressTarget => ({
  address: Address,
  port: Port,
  place: Place,
});

const placeNames: Readonly<Record<string, string>> = {
  metadata: "a cloud's metadata service",
  node: 'an address of a node',
  task: "an address in a node's container networks",
  reserved: 'a link-local or multicast address',
  private: 'a private address',
  internet: 'a public address',
} satisfies Record<EgressPlace, string>;

/** Describes a place, as in "10.0.0.5 is a private address". */
export const describePlace = (place: string): string => placeNames[place] ?? 'an address';
