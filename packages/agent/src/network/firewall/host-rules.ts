// SPDX-License-Identifier: MPL-2.0
// Parses the host's firewall rules from `iptables-save` and `nft list ruleset` into one form. Pure. It understands
// protocols, destination ports and sources; any other condition makes a rule one that matches only special packets.

/** One rule of the host's firewall. */
export interface HostRule {
  readonly text: string;
  /** The nftables handle. Empty for iptables. */
  readonly handle: string;
  readonly verdict: 'accept' | 'deny' | 'return' | undefined;
  /** The chain that it jumps to, or ''. */
  readonly jump: string;
  /** `tcp`, `udp`, or '' for both. */
  readonly protocol: string;
  /** Ranges of destination ports. Undefined for all. */
  readonly ports: readonly (readonly [number, number])[] | undefined;
  /** Which new connections to those ports it matches: all, those of some networks or interfaces, or special ones. */
  readonly scope: 'all' | 'networks' | 'special';
  /** The source networks and the interfaces that it names, as they are written. Undefined for any, or for all but some. */
  readonly networks: readonly string[] | undefined;
  readonly interfaces: readonly string[] | undefined;
}

/** One chain of the host's firewall. */
export interface HostChain {
  /** The nftables family and table, such as `inet filter`. Empty for the filter table of iptables. */
  readonly table: string;
  readonly name: string;
  /** `input` or `forward` for a filter chain on that hook, or else ''. */
  readonly hook: string;
  readonly hasDropPolicy: boolean;
  readonly rules: readonly HostRule[];
}

/** Maximum depth of jumps between firewall chains that is followed. The kernel has the same limit. */
export const maxJumpDepth = 16;

/** Returns one table's lines from `iptables-save` output. */
export function linesOf(saved: string, table: string): string[] {
  const lines = saved.split('\n').map((line) => line.trim());
  const start = lines.indexOf(`*${table}`);
  if (start < 0) return [];
  const end = lines.indexOf('COMMIT', start);
  return lines.slice(start + 1, end < 0 ? undefined : end);
}

/** Parses the lines of the filter table in `iptables-save` output. */
export function iptablesChains(lines: readonly string[]): HostChain[] {
  const rules = Map.groupBy(lines, (line) => /^-A (\S+)/.exec(line)?.[1]);
  return lines
    .filter((line) => line.startsWith(':'))
    .map((line) => {
      const [name = '', policy] = line.slice(1).split(' ');
      const hook = ['INPUT', 'FORWARD'].includes(name) ? name.toLowerCase() : '';
      const own = (rules.get(name) ?? []).map(iptablesRule);
      return { table: '', name, hook, hasDropPolicy: policy === 'DROP', rules: own };
    });
}

/** The targets of iptables and the statements of nftables that end a chain. */
const verdicts = new Map<string, HostRule['verdict']>(
  Object.entries({ accept: 'accept', drop: 'deny', reject: 'deny', return: 'return' } as const).flatMap(
    ([word, verdict]) => [[word, verdict] as const, [word.toUpperCase(), verdict] as const],
  ),
);

/** Matches that every new connection passes. `--syn` is listed as these flags. */
const iptablesNeutral =
  / (-m (tcp|udp|multiport|conntrack|state)|--(ct)?state [A-Z,]*NEW[A-Z,]*|--tcp-flags FIN,SYN,RST,ACK SYN)(?!\S)/g;
const iptablesRateLimit = / -m limit --limit \S+( --limit-burst \d+)?/;

function iptablesRule(text: string): HostRule {
  const bare = text.replace(/ -m comment --comment ("(\\.|[^"\\])*"|\S+)/, '').replace(/^-A \S+/, '');
  const [, matches = bare, target = ''] = /^(.*?) -[jg] (\S+)/.exec(bare) ?? [];
  const protocolMatch = /(?<!!) -p (tcp|udp)\b/;
  const portMatch = /(?<!!) --dports? (\S+)/;
  const rest = matches
    .replace(protocolMatch, '')
    .replace(portMatch, '')
    .replace(iptablesNeutral, '')
    .replace(target === 'ACCEPT' ? iptablesRateLimit : '', '');
  const verdict = verdicts.get(target);
  return {
    text,
    handle: '',
    verdict,
    jump: verdict ? '' : target,
    protocol: protocolMatch.exec(matches)?.[1] ?? '',
    ports: rangesOf(portMatch.exec(matches)?.[1]),
    scope: scopeOf(rest, / -[si] \S+/g),
    networks: valuesOf(/(?<!!) -s (\S+)/.exec(rest)?.[1]),
    interfaces: valuesOf(/(?<!!) -i (\S+)/.exec(rest)?.[1]?.replace('+', '*')),
  };
}

/** Parses the output of `nft --handle --stateless --terse list ruleset`. */
export function nftChains(ruleset: string): HostChain[] {
  const tables = ruleset.matchAll(/^table (\S+ \S+) \{.*\n((?:(?:\t.*)?\n)*)/gm);
  return Array.from(tables).flatMap(([, table = '', body = '']) =>
    Array.from(body.matchAll(/^\tchain (\S+) \{.*\n((?:\t\t.*\n)*)/gm), ([, name = '', lines = '']) => ({
      table,
      name,
      hook: /^\t\ttype filter hook (input|forward) /m.exec(lines)?.[1] ?? '',
      hasDropPolicy: /^\t\ttype .* policy drop;/m.test(lines),
      rules: Array.from(lines.matchAll(/^\t\t(.*) # handle (\d+)$/gm)).flatMap(([, text = '', handle = '']) =>
        withoutVerdictMap(text).map((each) => nftRule(each, handle)),
      ),
    })),
  );
}

/** Turns `iifname vmap { a : accept, b : drop }` into one rule for each entry. */
function withoutVerdictMap(text: string): string[] {
  const opening = ' vmap { ';
  const start = text.lastIndexOf(opening);
  const end = text.lastIndexOf(' }');
  if (start < 0 || end < start) return [text];
  const entries = text.slice(start + opening.length, end).split(', ');
  return entries.map((each) => `${text.slice(0, start)} ${each.replace(' : ', ' ')}`);
}

/** Statements and matches that don't narrow which new connections a rule is meant for. */
const nftNeutral =
  / (comment "[^"]*"|counter|log( prefix "[^"]*")?( (level|flags|group) \S+)*|limit rate \d\S*( burst \d+ packets)?|meta pkttype host|ct state ([a-z,]*new[a-z,]*|\{[a-z, ]*new[a-z, ]*\}))(?!\S)/g;

function nftRule(text: string, handle: string): HostRule {
  const bare = ` ${text}`.replace(nftNeutral, '');
  const [, matches = bare, word = '', jump = ''] =
    /^(.*?) (accept|drop|reject|return|(?:jump|goto) (\S+))(?!\S)/.exec(bare) ?? [];
  const portMatch = / (?:tcp|udp|th) dport (\{[^}]*\}|[@\d]\S*)/;
  const rest = matches
    .replace(portMatch, '')
    .replace(/ (meta l4proto|ip protocol) (tcp|udp|\{ tcp, udp \})/, '');
  const ports = portMatch.exec(matches)?.[1];
  // The elements of named sets are not listed, so such a rule may match any port.
  const isSet = ports?.startsWith('@') === true;
  return {
    text,
    handle,
    verdict: verdicts.get(word),
    jump,
    protocol: / (tcp|udp)(?= dport|$)/.exec(matches)?.[1] ?? '',
    ports: rangesOf(isSet ? '0-65535' : ports),
    scope: isSet ? 'special' : scopeOf(rest, / (ip6? saddr|iif|iifname) (\{[^}]*\}|[^!\s]\S*)/g),
    networks: valuesOf(/ ip6? saddr (\{[^}]*\}|[^!\s]\S*)/.exec(rest)?.[1]),
    interfaces: valuesOf(/ iif(?:name)? (\{[^}]*\}|[^!\s]\S*)/.exec(rest)?.[1]),
  };
}

/** Whether the text of a rule names the loopback or Docker's bridge. */
export const namesLocalSource = (text: string): boolean => /\b(lo|docker0|127\.0\.0\.\d+)\b/.test(text);

function scopeOf(conditions: string, source: RegExp): HostRule['scope'] {
  if (conditions === '') return 'all';
  return !namesLocalSource(conditions) && conditions.replace(source, '') === '' ? 'networks' : 'special';
}

/** Splits one value, or an nftables set such as `{ "eth0", "eth1" }`. */
const valuesOf = (text: string | undefined): string[] | undefined => text?.match(/[^\s{},"]+/g) ?? undefined;

function rangesOf(list: string | undefined): HostRule['ports'] {
  if (list === undefined) return undefined;
  return Array.from(list.matchAll(/(\d+)(?:[-:](\d+))?/g), ([, from, to]) => [
    Number(from),
    Number(to ?? from),
  ]);
}

/** Returns the chain that a rule of `from` jumps to, if any. */
export function jumpTarget(
  chains: readonly HostChain[],
  from: HostChain,
  { jump }: HostRule,
): HostChain | undefined {
  return jump === '' ? undefined : chains.find(({ table, name }) => table === from.table && name === jump);
}

/**
 * Returns the first rule of a chain that belongs to its default denial rather than to the operator's explicit rules: one
 * that drops or rejects everything, or the start of ufw's logging and rejecting.
 */
export function firstDefaultRule(
  chains: readonly HostChain[],
  chain: HostChain,
  depth = 0,
): HostRule | undefined {
  return chain.rules.find((rule) => {
    if (rule.scope !== 'all' || rule.ports) return false;
    if (rule.verdict === 'deny' || /^ufw6?-after-input$/.test(rule.jump)) return true;
    const target = depth < maxJumpDepth && jumpTarget(chains, chain, rule);
    if (!target || target.rules.some(({ verdict }) => verdict === 'return')) return false;
    return firstDefaultRule(chains, target, depth + 1) !== undefined;
  });
}

/** Whether a rule is one with which an agent admits tasks. */
export const isAdmission = ({ text }: HostRule): boolean =>
  / -j SERAI-TASKS-\w+$| comment "serai_\w+ \w+"$/.test(text);

/** Whether `rules` of a chain come after all of the operator's explicit rules, and before its default denial. */
export function areBeforeDefault(
  chains: readonly HostChain[],
  chain: HostChain,
  rules: readonly HostRule[],
): boolean {
  const end = firstDefaultRule(chains, chain);
  const before = end ? chain.rules.slice(0, chain.rules.indexOf(end)) : chain.rules;
  const last = before.slice(before.findLastIndex((rule) => !isAdmission(rule)) + 1);
  return rules.every((rule) => last.includes(rule));
}

/** Whether a chain belongs to the operator's own nftables rules rather than to iptables, firewalld or an agent. */
export function isOperatorChain({ table, name }: HostChain, hasIptables: boolean): boolean {
  if (!/^(ip|ip6|inet) /.test(table) || / (firewalld|serai_\w+)$/.test(table)) return false;
  return !(hasIptables && /^ip6? (filter|mangle|security)$/.test(table) && /^(INPUT|FORWARD)$/.test(name));
}

/** Whether a chain on a hook drops or rejects what none of its rules accepts. */
export function deniesByDefault(chains: readonly HostChain[], chain: HostChain): boolean {
  return chain.hook !== '' && (chain.hasDropPolicy || firstDefaultRule(chains, chain) !== undefined);
}
