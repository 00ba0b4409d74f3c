// SPDX-License-Identifier: MPL-2.0
// Works out whom the host's firewall lets connect to a port. Pure. A published port is forwarded before that firewall
// sees it, so the agent repeats these decisions in rules of its own.

import { matchesGlob, parseCidr } from '#base';
import type { IpFamily } from './bridge-traffic.ts';
import { type FirewallListing, filterChains, firewallKindOf, type HostFirewall } from './host-firewall.ts';
import {
  type HostChain,
  type HostRule,
  isAdmission,
  jumpTarget,
  maxJumpDepth,
  namesLocalSource,
} from './host-rules.ts';

/** Maximum number of a host firewall's rules for single networks or interfaces that apply to a published port. Further ones are ignored. */
const maxSourceRules = 100;

/** Where a connection comes from. A part that is absent matches any. */
export interface Source {
  readonly network?: string;
  /** It may end in the wildcard `*`. */
  readonly interfaceName?: string;
}

/** A decision about the connections from a source. */
export interface SourceRule extends Source {
  readonly isAccepted: boolean;
}

/** How a firewall restricts a port. The first rule that matches decides, and the last one matches everything. */
export interface PortVerdict {
  readonly by: Pick<HostFirewall, 'kind' | 'chain'>;
  readonly rules: readonly SourceRule[];
  /** Whether a rule that is not understood may let further connections through to a program of the host. */
  readonly isUncertain?: boolean;
}

/** A port with its protocol. */
export interface ProtocolPort {
  readonly port: number;
  readonly protocol: string;
}

const matchesAll = ({ network, interfaceName }: Source): boolean => !network && !interfaceName;

/** Whether addresses that no rule names can connect through an interface, usually that of the default route. */
export function admitsStrangers({ rules }: PortVerdict, through: string | undefined): boolean {
  const isOwn = (name: string): boolean => matchesGlob(name, through ?? '');
  const first = rules.find(
    ({ network, interfaceName }) => !network && (!interfaceName || isOwn(interfaceName)),
  );
  return first?.isAccepted === true;
}

/** Returns a function that says how the host's firewalls restrict a port, or undefined if they don't. */
export function portVerdicts(
  listing: FirewallListing,
  family: IpFamily,
): (port: ProtocolPort) => PortVerdict | undefined {
  const chains = filterChains(listing, family);
  return (port) => {
    const verdicts = chains.flatMap((chain): PortVerdict[] => {
      const kind = chain.hook === 'input' && firewallKindOf(chain, listing.iptables !== undefined);
      if (!kind) return [];
      const unknown: HostRule[] = [];
      const rules = decisive(chainRules(chain, { chains, family, port, from: {}, depth: 0, unknown }), chain);
      const by = { kind, chain: `${chain.table} ${chain.name}`.trim() };
      return rules.every(({ isAccepted }) => isAccepted)
        ? []
        : [{ by, rules, ...(unknown.length > 0 && { isUncertain: true }) }];
    });
    return combined(verdicts);
  };
}

/**
 * Merges the verdicts of several firewalls, all of which a connection must pass. That is exact only if all but one just ban
 * some sources and end by accepting the rest. Otherwise the port counts as closed, but uncertain.
 */
function combined(verdicts: readonly PortVerdict[]): PortVerdict | undefined {
  const isBanList = ({ rules }: PortVerdict): boolean =>
    rules.every((rule) => rule.isAccepted === matchesAll(rule));
  const [main, ...others] = verdicts.toSorted((a, b) => Number(isBanList(a)) - Number(isBanList(b)));
  if (!main) return undefined;
  if (!others.every(isBanList)) return { by: main.by, rules: [{ isAccepted: false }], isUncertain: true };
  return { ...main, rules: [...others.flatMap(({ rules }) => rules.slice(0, -1)), ...main.rules] };
}

/** Returns the rules up to the first one that matches everything, which may be the chain's policy. */
function decisive(all: Iterable<SourceRule>, { hasDropPolicy }: HostChain): SourceRule[] {
  const rules: SourceRule[] = [];
  for (const rule of all) {
    if (matchesAll(rule)) return [...rules, rule];
    if (rules.length < maxSourceRules) rules.push(rule);
  }
  return [...rules, { isAccepted: !hasDropPolicy }];
}

interface Walk {
  readonly chains: readonly HostChain[];
  readonly family: IpFamily;
  readonly port: ProtocolPort;
  /** The source for which the chain was entered. */
  readonly from: Source;
  readonly depth: number;
  /** Receives the rules that are not understood, and may lead to accepting the port. */
  readonly unknown: HostRule[];
}

/** Returns the operator's rules of a chain that can match the port. */
function rulesFor({ rules }: HostChain, { port: { port, protocol }, depth }: Walk): HostRule[] {
  return (depth < maxJumpDepth ? rules : []).filter(
    (rule) =>
      [protocol, ''].includes(rule.protocol) &&
      !rule.ports?.every(([from, to]) => port < from || to < port) &&
      !isAdmission(rule),
  );
}

/** Yields a chain's decisions for a port, following jumps. Unparsed rules that may accept it go to `walk.unknown`. */
function* chainRules(chain: HostChain, walk: Walk): Generator<SourceRule> {
  const rules = rulesFor(chain, walk);
  for (const [index, rule] of rules.entries()) {
    // A return ends the chain. If it is conditional (`special`), as in ufw's destination check, later rules may accept.
    if (rule.verdict === 'return' && rule.scope !== 'networks' && !rule.networks) {
      const rest = rule.scope === 'special' ? rules.slice(index + 1) : [];
      walk.unknown.push(...rest.filter((each) => mayAccept(each, chain, { ...walk, isForPort: true })));
      return;
    }

    const sources = sourcesOf(rule, walk);
    if (!sources && isMeantToClose(rule)) yield { ...walk.from, isAccepted: false };
    if (!sources && mayAccept(rule, chain, walk)) walk.unknown.push(rule);
    const target = jumpTarget(walk.chains, chain, rule);
    for (const from of sources ?? []) {
      if (target) yield* chainRules(target, { ...walk, from, depth: walk.depth + 1 });
      else if (rule.verdict === 'accept' || rule.verdict === 'deny')
        yield { ...from, isAccepted: rule.verdict === 'accept' };
    }
  }
}

/**
 * Whether a rule accepts the port under some conditions, itself or in the chain that it jumps to. One for all ports
 * counts only with `isForPort`, since most are for replies or ICMP.
 */
function mayAccept(rule: HostRule, chain: HostChain, walk: Walk & { readonly isForPort?: boolean }): boolean {
  const isForPort = rule.ports !== undefined || (walk.isForPort === true && rule.scope === 'all');
  const target = jumpTarget(walk.chains, chain, rule);
  if (!target) return isForPort && rule.verdict === 'accept';
  const inner = { ...walk, isForPort, depth: walk.depth + 1 };
  return (
    !namesLocalSource(rule.text) && rulesFor(target, inner).some((each) => mayAccept(each, target, inner))
  );
}

/**
 * Whether a rule with unknown conditions denies ordinary connections: it spares only some sources, or names the port on
 * one address. Others, such as rate limits, the sets of fail2ban and Tailscale's rule for its own network, deny only a few.
 */
function isMeantToClose({ verdict, ports, networks, text }: HostRule): boolean {
  const sparesSome =
    /! (-[si]|--match-set) |(saddr|iif|iifname) != /.test(text) && !/\b(lo|docker0)\b/.test(text);
  const namesAddress = ports !== undefined && / -d |\bdaddr /.test(text) && !/ -s |saddr /.test(text);
  return verdict === 'deny' && !networks && (sparesSome || namesAddress);
}

/** Returns the sources that a rule matches, or undefined if it has conditions that are not understood. */
function sourcesOf({ scope, networks, interfaces }: HostRule, { from, family }: Walk): Source[] | undefined {
  // These values go into the agent's own rules.
  const isPlain =
    (networks ?? []).every((network) => parseCidr(network, { prefixOptional: true })) &&
    (interfaces ?? []).every((name) => /^[\w.-]+\*?$/.test(name));
  if (scope === 'special' || !isPlain || (networks && from.network) || (interfaces && from.interfaceName))
    return undefined;

  const ofFamily = networks?.filter((network) => network.includes(':') === (family === 'ipv6'));
  const byNetwork = ofFamily?.map((network) => ({ ...from, network })) ?? [from];
  return byNetwork.flatMap(
    (source) => interfaces?.map((name) => ({ ...source, interfaceName: name })) ?? source,
  );
}
