// SPDX-License-Identifier: MPL-2.0
// Describes the host's own firewall from its IPv4 rules: which program manages it, and which ports it blocks. Pure.

import type { IpFamily } from './bridge-traffic.ts';
import {
  deniesByDefault,
  type HostChain,
  type HostRule,
  iptablesChains,
  isAdmission,
  isOperatorChain,
  jumpTarget,
  linesOf,
  maxJumpDepth,
  nftChains,
} from './host-rules.ts';

/** The host's firewall rules, as its programs list them. Each is undefined if its program is not installed. */
export interface FirewallListing {
  /** The output of `iptables-save`. */
  readonly iptables: string | undefined;
  /** The output of `ip6tables-save`, where it is needed. */
  readonly ip6tables?: string | undefined;
  /** The output of `nft list ruleset`. */
  readonly nft: string | undefined;
}

/** A port on which the node expects connections from other machines. */
export interface IncomingPort {
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
  /** If true, only a rule for this port opens it. Otherwise a rule that trusts a whole network does, too. */
  readonly isPublic: boolean;
}

/** A firewall that filters the host's incoming connections. A host can have several. */
export interface HostFirewall {
  readonly kind: 'ufw' | 'firewalld' | 'nftables' | 'iptables';
  /** The chain that decides, such as `inet filter input`. */
  readonly chain: string;
  readonly blocks: (port: IncomingPort) => boolean;
}

/** What the host's firewalls do to connections from other machines. */
export interface HostFiltering {
  /** Those that deny by default. */
  readonly firewalls: readonly HostFirewall[];
  /** Also those that deny only what their rules name. */
  readonly all: readonly HostFirewall[];
  /** The operator's nftables chain that drops forwarded connections to published ports, if any. */
  readonly publishedBlockedBy: string | undefined;
}

/** A port that no firewall has a rule for, so that the result is its default. */
const anyPort: IncomingPort = { port: -1, protocol: 'tcp', isPublic: true };

/** Returns the chains of the host's firewalls for one address family. */
export function filterChains({ iptables, ip6tables, nft }: FirewallListing, family: IpFamily): HostChain[] {
  const [saved, other] = family === 'ipv4' ? [iptables, 'ip6 '] : [ip6tables, 'ip '];
  const chains = [...iptablesChains(linesOf(saved ?? '', 'filter')), ...nftChains(nft ?? '')];
  return chains.filter(({ table }) => !table.startsWith(other));
}

/** Finds the firewalls that filter incoming connections. */
export function hostFiltering(listing: FirewallListing): HostFiltering {
  const hasIptables = listing.iptables !== undefined;
  const chains = filterChains(listing, 'ipv4');
  const all = chains.flatMap((chain): HostFirewall[] => {
    const kind = chain.hook === 'input' && firewallKindOf(chain, hasIptables);
    const blocks = (port: IncomingPort): boolean =>
      (verdictOf(chains, chain, { port, needsPortRule: false, depth: 0 }) ??
        (chain.hasDropPolicy ? 'deny' : 'accept')) === 'deny';
    return kind ? [{ kind, chain: fullName(chain), blocks }] : [];
  });
  const forward = chains.find(
    (chain) =>
      chain.hook === 'forward' &&
      isOperatorChain(chain, hasIptables) &&
      deniesByDefault(chains, chain) &&
      !chain.rules.some(mayAcceptPublished),
  );
  const firewalls = all.filter(({ blocks }) => blocks(anyPort));
  return { firewalls, all, publishedBlockedBy: forward && fullName(forward) };
}

const fullName = ({ table, name }: HostChain): string => `${table} ${name}`.trim();

/** Returns the program that manages a chain on the input hook, or undefined if it is not the operator's. */
export function firewallKindOf(chain: HostChain, hasIptables: boolean): HostFirewall['kind'] | undefined {
  const isIptables = chain.table === '';
  if (isIptables) return chain.rules.some(({ jump }) => /^ufw6?-/.test(jump)) ? 'ufw' : 'iptables';
  if (chain.table.endsWith(' firewalld')) return 'firewalld';
  return isOperatorChain(chain, hasIptables) ? 'nftables' : undefined;
}

function mayAcceptPublished(rule: HostRule): boolean {
  if (isAdmission(rule) || (rule.verdict !== 'accept' && rule.jump === '')) return false;
  return rule.scope !== 'special' || /\b(dnat|oif|oifname|daddr)\b/.test(rule.text);
}

interface Lookup {
  readonly port: IncomingPort;
  /** Whether the chain was entered for some networks only, so that accepting everything does not open a public port. */
  readonly needsPortRule: boolean;
  readonly depth: number;
}

/** Returns `accept` if some other machine gets through a chain, `deny` if none does, and undefined if it doesn't decide. */
function verdictOf(
  chains: readonly HostChain[],
  chain: HostChain,
  lookup: Lookup,
): 'accept' | 'deny' | undefined {
  const { port, protocol, isPublic } = lookup.port;
  /** Whether some connections may have left the chain, so that a later denial doesn't affect all. */
  let mayHaveReturned = false;
  for (const rule of lookup.depth < maxJumpDepth ? chain.rules : []) {
    const namesPort = rule.ports?.some(([from, to]) => from <= port && port <= to) === true;
    if (isAdmission(rule) || ![protocol, ''].includes(rule.protocol)) continue;
    if (rule.verdict === 'return' && (namesPort || !rule.ports)) mayHaveReturned = true;
    if (!namesPort && (rule.ports || rule.scope === 'special')) continue;
    const needsPortRule = !namesPort && (lookup.needsPortRule || (isPublic && rule.scope !== 'all'));
    const target = jumpTarget(chains, chain, rule);
    const verdict = target
      ? verdictOf(chains, target, { ...lookup, needsPortRule, depth: lookup.depth + 1 })
      : rule.verdict;
    if (verdict === 'accept' && (target || !needsPortRule)) return verdict;
    if (rule.scope === 'all' && (verdict === 'deny' || verdict === 'return'))
      return mayHaveReturned ? undefined : 'deny';
  }
  return undefined;
}
