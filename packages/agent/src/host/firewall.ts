// SPDX-License-Identifier: MPL-2.0
// The firewall's part of the host check: which expected ports it blocks, and which ports are open in spite of it. Pure.

import { type NodeCondition, networkNoteLabels } from '@serai/api';
import { type FirewallListing, type HostFirewall, hostFiltering } from '#network';

/** Ports on which a node expects connections. A pair is a range. */
export interface ExpectedPorts {
  /** The TCP ports of the ingress. */
  readonly ingress: readonly number[];
  /** The ports that the cluster's other machines connect to. */
  readonly cluster: Readonly<Record<Protocol, readonly PortRange[]>>;
}

type Named = Pick<HostFirewall, 'kind' | 'chain'>;
type Protocol = 'tcp' | 'udp';
type PortRange = number | readonly [number, number];

/** What the firewall's part of the host check looks at. */
export interface FirewallFacts {
  /** Undefined if the rules can't be read, as without root. */
  readonly listing: FirewallListing | undefined;
  readonly expected: ExpectedPorts;
  /** The published ports to which the firewall does not apply. Undefined on a machine that runs no tasks. */
  readonly published: readonly number[] | undefined;
  /** The value of `published_ports_allow_from`. Undefined if it allows everybody. */
  readonly allowFrom: readonly string[] | undefined;
  /** Why the agent's own rules could not be applied. */
  readonly rulesError?: string | undefined;
  /** Why the agent could not admit tasks in the host's firewall. */
  readonly admissionError?: string | undefined;
  /** Why the agent could not turn packet forwarding on again. */
  readonly forwardingError?: string | undefined;
}

/** Maximum number of ports that a node condition lists. Further ones are only counted. */
const maxListedPorts = 10;
const allowListSetting = 'client { published_ports_allow_from = ["<network>"] }';

/** Returns the firewall's conditions, and its rows for the summary of `serai up` and `serai join`. */
export function checkFirewall(facts: FirewallFacts): {
  readonly conditions: NodeCondition[];
  readonly notes: [string, string][];
} {
  const { listing, expected, published, allowFrom } = facts;
  const { firewalls, all, publishedBlockedBy } = hostFiltering(listing ?? { iptables: '', nft: '' });
  const conditions = errorConditions(facts);
  const notes: [string, string][] = [];
  const ingress = blocked(firewalls, { tcp: expected.ingress, udp: [] }, true);
  if (ingress) {
    const what = `${ingress.by} blocks the ingress's ${ingress.ports}`;
    conditions.push({ kind: 'operation', id: 'ingress-blocked', what, fix: ingress.fix });
  }
  const cluster = blocked(firewalls, expected.cluster, false);
  if (cluster)
    notes.push([
      networkNoteLabels.cluster,
      `${cluster.by} blocks ${cluster.ports}. For other machines: ${cluster.fix}`,
    ]);
  if (!published) return { conditions, notes };
  const denying = (port: number): HostFirewall[] =>
    all.filter(({ blocks }) => blocks({ port, protocol: 'tcp', isPublic: true }));
  const open = published.filter((port) => denying(port).length > 0);
  const names = [...new Set([...firewalls, ...open.flatMap(denying)].map(({ kind }) => kind))].join(' and ');
  if (publishedBlockedBy)
    notes.push([
      networkNoteLabels.published,
      `closed to other machines until you add "ct status dnat accept" to the nftables chain ${publishedBlockedBy}`,
    ]);
  else if (allowFrom)
    notes.push([
      networkNoteLabels.published,
      `open to this node${allowFrom.map((each) => `, ${each}`).join('')} only`,
    ]);
  else if (names !== '' && open.length === 0)
    notes.push([networkNoteLabels.published, `open to the cluster's nodes, and to whom ${names} allows`]);
  else if (names !== '') {
    const what = `everybody can reach the published ${portList(open)} in spite of ${names}`;
    conditions.push({
      kind: 'exposure',
      id: 'published-ports',
      what,
      fix: `find their jobs with "serai network ports", then: serai network close -namespace=<namespace> <job>, or ${allowListSetting}`,
    });
  }
  return { conditions, notes };
}

function errorConditions({ rulesError, admissionError, forwardingError }: FirewallFacts): NodeCondition[] {
  const conditions: NodeCondition[] = [];
  const fix = 'fix the cause of that error; the agent retries every 15 seconds';
  if (rulesError !== undefined) {
    const what = `the firewall rules for tasks can't be applied: ${rulesError}`;
    conditions.push({ kind: 'protection', id: 'firewall-rules', what, fix });
  }
  if (forwardingError !== undefined) {
    const what = `the host does not forward the traffic of tasks: ${forwardingError}`;
    conditions.push({ kind: 'operation', id: 'forwarding', what, fix });
  }
  if (admissionError !== undefined) {
    const what = `the host's firewall may block connections between tasks: ${admissionError}`;
    conditions.push({ kind: 'operation', id: 'firewall-admission', what, fix });
  }
  return conditions;
}

/** Returns which firewalls block which of these ports, and how to allow them. Undefined if none is blocked. */
function blocked(
  firewalls: readonly HostFirewall[],
  ports: ExpectedPorts['cluster'],
  isPublic: boolean,
): { readonly by: string; readonly ports: string; readonly fix: string } | undefined {
  const found = firewalls.flatMap((firewall) =>
    (['tcp', 'udp'] as const).flatMap((protocol) => {
      const ranges = ports[protocol].filter((range) =>
        [range].flat().some((port) => firewall.blocks({ port, protocol, isPublic })),
      );
      return ranges.length > 0 ? [{ firewall, protocol, ranges }] : [];
    }),
  );
  if (found.length === 0) return undefined;
  return {
    by: [...new Set(found.map(({ firewall }) => firewall.kind))].join(' and '),
    ports: portList([...new Set(found.flatMap(({ ranges }) => rangeTexts(ranges, '-')))]),
    fix:
      found.map((each) => allowCommand(each, isPublic)).join('; ') +
      keepNote(found.map(({ firewall }) => firewall.kind)),
  };
}

/** The files from which these firewalls are loaded at a boot. The commands of the others store their rules. */
const ruleFiles: Partial<Record<HostFirewall['kind'], string>> = {
  nftables: '/etc/nftables.conf',
  iptables: '/etc/iptables/rules.v4',
};

function keepNote(kinds: readonly HostFirewall['kind'][]): string {
  const files = [...new Set(kinds)].flatMap((kind) => ruleFiles[kind] ?? []);
  return files.length > 0 ? ` # to keep it after a reboot, also add it to ${files.join(' and ')}` : '';
}

/** Returns the command that opens a port to everybody in a firewall. */
export function openCommand(firewall: Named, port: number, protocol: Protocol): string {
  return allowCommand({ firewall, protocol, ranges: [port] }, true) + keepNote([firewall.kind]);
}

const rangeTexts = (ranges: readonly PortRange[], dash: string): string[] =>
  ranges.map((range) => [range].flat().join(dash));

function portList(ports: readonly (number | string)[]): string {
  const more = ports.length > maxListedPorts ? ` and ${ports.length - maxListedPorts} more` : '';
  return `port${ports.length === 1 ? '' : 's'} ${ports.slice(0, maxListedPorts).join(', ')}${more}`;
}

function allowCommand(
  { firewall, protocol, ranges }: { firewall: Named; protocol: Protocol; ranges: readonly PortRange[] },
  isPublic: boolean,
): string {
  const from = (text: string): string => (isPublic ? '' : text.replace('%', '<network>'));
  const dashed = rangeTexts(ranges, '-');
  const withColons = rangeTexts(ranges, ':').join();
  switch (firewall.kind) {
    case 'ufw':
      return isPublic
        ? `ufw allow ${withColons}/${protocol}`
        : `ufw allow proto ${protocol} from <network> to any port ${withColons}`;
    case 'firewalld': {
      const options = dashed.map((range) => `--add-port=${range}/${protocol}`);
      return `firewall-cmd --permanent ${options.join(' ')} && firewall-cmd --reload`;
    }
    case 'nftables':
      return `nft insert rule ${firewall.chain} '${from('ip saddr % ')}${protocol} dport { ${dashed.join(', ')} } accept'`;
    case 'iptables':
      return `iptables -I INPUT ${from('-s % ')}-p ${protocol} -m multiport --dports ${withColons} -j ACCEPT`;
  }
}
