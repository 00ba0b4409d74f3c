// SPDX-License-Identifier: MPL-2.0
// Lists the ports on which a machine accepts connections, and says for each whether the internet can reach it. Pure.

import { MachinePort, make } from '@serai/api';
import { isLoopbackHost } from '#base';
import { protocolsOf } from './firewall/bridge-traffic.ts';
import type { FirewallListing } from './firewall/host-firewall.ts';
import { closedDynamicPorts, closesPorts, type GuardFacts } from './firewall/port-guards.ts';
import { admitsStrangers, type PortVerdict, portVerdicts } from './firewall/port-verdict.ts';
import { isPrivateSource } from './firewall/task-access.ts';
import { forwardedPorts } from './forwarded-ports.ts';
import type { HostListener } from './node-listeners.ts';

/** What decides who can connect to a machine. */
interface MachineFacts {
  readonly listeners: readonly HostListener[];
  /** Undefined if the firewall can't be read, as without root. */
  readonly listing: FirewallListing | undefined;
  /** Undefined on a machine that runs no tasks. */
  readonly guards: GuardFacts | undefined;
  /** Why the agent's own rules, which enforce the guards, could not be applied. */
  readonly rulesError?: string | undefined;
  /** The interface of the default route. */
  readonly uplink: string | undefined;
  /** The addresses of all interfaces. */
  readonly addresses: readonly { readonly name: string; readonly address: string }[];
  readonly apiAllowFrom: readonly string[];
  /** What the agent uses each port number for. */
  readonly services: ReadonlyMap<number, AgentService>;
}

/** A port of the agent itself. */
interface AgentService {
  readonly name: string;
  /** Whether the limit of the API applies to it. */
  readonly isApi?: boolean;
  /** Whether the agent opens it in the host's firewall. */
  readonly isAdmitted?: boolean;
}

interface Offer extends HostListener {
  readonly isPublished: boolean;
  /** Whether another program forwards it, so that the rules for incoming connections don't apply. */
  readonly isForwarded?: boolean;
}

type Reach = Pick<MachinePort, 'IsPublic' | 'Reason'>;

const closed = (Reason: string): Reach => ({ IsPublic: false, Reason });
const open = (Reason: string): Reach => ({ IsPublic: true, Reason });

const isPublicAddress = (address: string): boolean => !isPrivateSource(address) && !isLoopbackHost(address);

/** Whether the internet may reach an IPv4 address through NAT, as at many providers: it is on an uplink without a public one. */
function mayBeTranslated(address: string, { uplink, addresses }: MachineFacts): boolean {
  const own = addresses.flatMap((each) =>
    each.name === uplink && !each.address.includes(':') ? each.address : [],
  );
  return own.includes(address) && !own.some(isPublicAddress);
}

const hasPublicIpv6 = ({ addresses }: MachineFacts): boolean =>
  addresses.some(({ address }) => address.includes(':') && isPublicAddress(address));

/** Returns the ports of the machine's addresses that other programs forward, apart from those of allocations. */
function forwardedByOthers(facts: MachineFacts, published: readonly Offer[]): Offer[] {
  const isOwn = (address: string): boolean => facts.addresses.some((each) => each.address === address);
  const isOfAlloc = ({ address, port }: HostListener): boolean =>
    published.some((each) => each.port === port && ['', address].includes(each.address));
  // An empty address means all of the machine's addresses.
  return (facts.listing ? forwardedPorts(facts.listing, facts.uplink) : [])
    .filter(({ address, isIpv6 }) => (address === '' ? !isIpv6 || hasPublicIpv6(facts) : isOwn(address)))
    .filter((each) => each.port > 0 && !isLoopbackHost(each.address) && !isOfAlloc(each))
    .map((each) => ({ ...each, isIpv6: true, isPublished: false, isForwarded: true }));
}

/** Returns a machine's ports beyond loopback, in ascending order. */
export function machinePorts(facts: MachineFacts): MachinePort[] {
  // `guards` describes the agent's own rules for the ports of tasks, and `listing` the rules of the host's firewall.
  const published = (facts.guards?.published ?? []).flatMap(({ hostAddress, hostPort, protocol: only }) =>
    protocolsOf(only).map((protocol) => ({
      address: hostAddress,
      port: hostPort,
      protocol,
      isIpv6: true,
      isPublished: true,
    })),
  );
  const listening = facts.listeners
    .filter(({ address }) => !isLoopbackHost(address))
    .toSorted((a, b) => Number(a.isIpv6) - Number(b.isIpv6))
    .map((listener) => ({ ...listener, isPublished: false }));
  // A program may listen once for each address family, and Docker's proxy listens on a port that is published.
  const offers = new Map<string, Offer>(
    [...listening, ...forwardedByOthers(facts, published), ...published].map((offer) => [
      `${offer.port} ${offer.protocol} ${offer.address}`,
      offer,
    ]),
  );
  const [ofIpv4, ofIpv6] = (['ipv4', 'ipv6'] as const).map(
    (family) => facts.listing && portVerdicts(facts.listing, family),
  );
  const reachOf = (offer: Offer): Reach => {
    const main = firewallReach(offer, (offer.address.includes(':') ? ofIpv6 : ofIpv4)?.(offer), facts);
    if (main.IsPublic || offer.address !== '' || !offer.isIpv6 || !hasPublicIpv6(facts)) return main;
    const second = firewallReach(offer, ofIpv6?.(offer), facts);
    return second.IsPublic ? open(`over IPv6: ${second.Reason}`) : main;
  };
  return [...offers.values()]
    .sort((a, b) => a.port - b.port || a.protocol.localeCompare(b.protocol))
    .map((offer) => {
      return make(MachinePort, {
        Port: offer.port,
        Protocol: offer.protocol,
        Address: offer.address || (offer.isIpv6 ? '' : '0.0.0.0'),
        Service: facts.services.get(offer.port)?.name ?? '',
        ...(closedApartFromFirewall(offer, facts) ?? reachOf(offer)),
      });
    });
}

/** Returns what closes a port apart from the host's firewall, if anything does. */
function closedApartFromFirewall(
  { address, port, isPublished }: Offer,
  facts: MachineFacts,
): Reach | undefined {
  const { guards, apiAllowFrom } = facts;
  if (isPrivateSource(address) && !mayBeTranslated(address, facts)) return closed('private address');
  if (facts.services.get(port)?.isApi && apiAllowFrom.length > 0)
    return closed(`only the cluster's machines and ${apiAllowFrom.join(', ')}`);
  if (!guards || facts.rulesError !== undefined) return undefined;
  if (isPublished && guards.allowFrom) return closed('only the networks of published_ports_allow_from');
  if (guards.backends.includes(port) && guards.nodes.length > 0)
    return closed("backend of a guarded route: only the cluster's nodes");
  if (closedDynamicPorts(guards).includes(port))
    return closed("dynamic port: only the cluster's nodes and private networks");
  return undefined;
}

/** Returns whether the internet can reach a port through the host's firewall, and why. No `verdict` means no restriction. */
function firewallReach(offer: Offer, verdict: PortVerdict | undefined, facts: MachineFacts): Reach {
  const { guards, listing } = facts;
  const isOpened = guards?.rules?.OpenPorts?.includes(offer.port) === true;
  if (isOpened && (offer.isPublished || !verdict))
    return open('opened with "serai network open", or by an upgrade');
  if (!listing) return open("the agent can't read the host's firewall, which may block it");
  if (!verdict) return open("no rule of the host's firewall blocks it");

  const { kind } = verdict.by;
  if (offer.isForwarded) return open(`forwarded past ${kind}, unless a rule for forwarded traffic blocks it`);
  if (offer.isPublished && facts.rulesError !== undefined)
    return open(`may bypass ${kind}: the agent can't apply its firewall rules`);
  if (offer.isPublished && guards && !closesPorts(guards)) return open(`published in spite of ${kind}`);
  if (facts.services.get(offer.port)?.isAdmitted) return open(`the agent opens it in ${kind}`);
  if (admitsStrangers(verdict, facts.uplink)) return open(`${kind} allows it`);
  if (verdict.isUncertain && !offer.isPublished) return open(`${kind} has a rule for it that may allow it`);
  const allowed = verdict.rules.flatMap(
    ({ network, interfaceName, isAccepted }) => (isAccepted && (network ?? interfaceName)) || [],
  );
  return closed(allowed.length > 0 ? `${kind} allows only ${allowed.join(', ')}` : `${kind} blocks it`);
}
