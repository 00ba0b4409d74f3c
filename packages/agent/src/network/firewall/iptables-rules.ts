// SPDX-License-Identifier: MPL-2.0
// Renders the bridge's firewall policy for `iptables-restore --noflush`. Pure. Our chains are replaced atomically per
// table, so no stale rule survives.

import { adminChain, type BridgeTraffic, protocolsOf } from './bridge-traffic.ts';

interface Table {
  readonly name: 'filter' | 'nat';
  /** The rules of our chains, by chain name. */
  readonly chains: ReadonlyMap<string, readonly string[]>;
  /** Jumps from the built-in chains to ours. */
  readonly jumps: readonly Jump[];
}

interface Jump {
  readonly from: string;
  /** Inserts the jump first, since a hardened host rejects at the end. Otherwise it follows the operator's rules. */
  readonly first: boolean;
  readonly match: string;
  readonly to: string;
}

/**
 * Returns the `iptables-restore` input that changes the current rules (from `iptables-save`) to allow `traffic` on the
 * allocation bridge. With undefined traffic, it removes all rules of the agent that `owner` identifies.
 */
export function iptablesInput(current: string, owner: string, traffic: BridgeTraffic | undefined): string {
  const names = chainNames(owner);
  const tables = traffic ? [filterTable(traffic), natTable(traffic)] : [];
  const text = (['filter', 'nat'] as const).flatMap((name) => {
    const before = linesOf(current, name);
    const table = tables.find((each) => each.name === name);
    const lines = table ? replaceLines(before, table) : removeLines(before, Object.values(names));
    return lines.length > 0 ? [`*${name}`, ...lines, 'COMMIT'] : [];
  });
  return text.length > 0 ? `${text.join('\n')}\n` : '';
}

/**
 * Whether the firewall rules for an agent's allocation bridge network are still installed: the `iptables-save` output
 * must jump to all chains of the agent that `owner` identifies, before any rule of a container engine accepts packets.
 */
export function hasRules(current: string, owner: string, family: BridgeTraffic['family']): boolean {
  const { input, ...both } = chainNames(owner);
  const wanted = [...Object.values(both), ...(family === 'ipv4' ? [input] : [])];
  const lines = current.split('\n').map((line) => line.trim());
  const filter = linesOf(current, 'filter');
  if (isBehindEngine(filter, both.forward) || lacksDockerJump(filter, both.forward)) return false;
  const builtIn = lines.filter((line) => !line.startsWith(`-A ${dockerUserChain} `));
  return wanted.every((chain) => builtIn.some((line) => isJump(line, chain)));
}

/** The rules by which Docker and Podman accept everything that their containers send, whatever the destination. */
const engineAccept =
  /^-A FORWARD (-i (\S+) ! -o \2 -j ACCEPT|(.* )?-j (DOCKER-FORWARD|NETAVARK_FORWARD|CNI-FORWARD))$/;

/**
 * Whether a container engine has inserted its rules before the jump to `chain`, as it does when it starts or creates a
 * network. Its containers then bypass the chain.
 */
function isBehindEngine(lines: readonly string[], chain: string): boolean {
  const at = lines.indexOf(`-A FORWARD -j ${chain}`);
  return at > 0 && lines.slice(0, at).some((line) => engineAccept.test(line));
}

/** Docker keeps this chain in front of its own rules, so a jump from it applies even while ours in FORWARD is behind them. */
const dockerUserChain = 'DOCKER-USER';

function lacksDockerJump(lines: readonly string[], chain: string): boolean {
  const hasChain = lines.some((line) => line.startsWith(`:${dockerUserChain} `));
  return hasChain && !lines.includes(`-A ${dockerUserChain} -j ${chain}`);
}

function chainNames(owner: string) {
  return {
    forward: `SERAI-FORWARD-${owner}`,
    input: `SERAI-INPUT-${owner}`,
    ports: `SERAI-PORTS-${owner}`,
    masquerade: `SERAI-MASQ-${owner}`,
  };
}

function filterTable({ family, owner, bridge, subnet, open }: BridgeTraffic): Table {
  const { forward, input } = chainNames(owner);
  const known = '-m conntrack --ctstate RELATED,ESTABLISHED,DNAT';
  const chains = new Map([
    [
      forward,
      [
        // Only other machines and allocations pass this chain, and a port on the loopback is not for them.
        ...(family === 'ipv4'
          ? [`-o ${bridge} -m conntrack --ctstate DNAT --ctorigdst 127.0.0.0/8 -j DROP`]
          : []),
        `-i ${bridge} -j ${adminChain}`,
        `-o ${bridge} -j ${adminChain}`,
        `-o ${bridge} ${known} -j ACCEPT`,
        ...open.flatMap(({ address, port, protocol }) =>
          protocolsOf(protocol).map(
            (p) => `-d ${address} -i ${bridge} -o ${bridge} -p ${p} --dport ${port} -j ACCEPT`,
          ),
        ),
        `-o ${bridge} -j REJECT`,
        `-s ${subnet} -i ${bridge} -j ACCEPT`,
        `-i ${bridge} -j DROP`,
      ],
    ],
  ]);
  const jumps: Jump[] = [{ from: 'FORWARD', first: true, match: '', to: forward }];
  if (family === 'ipv4') {
    // Published ports answer on the host's loopback, for which the bridge has to let such addresses pass.
    chains.set(input, [
      `-s 127.0.0.0/8 -i ${bridge} -j DROP`,
      `-d 127.0.0.0/8 -i ${bridge} -m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT -j DROP`,
    ]);
    jumps.push({ from: 'INPUT', first: true, match: '', to: input });
  }
  return { name: 'filter', chains, jumps };
}

function natTable({ family, owner, bridge, subnet, published }: BridgeTraffic): Table {
  const { ports, masquerade } = chainNames(owner);
  const [loopback, groups] = family === 'ipv4' ? ['127.0.0.0/8', '224.0.0.0/4'] : ['::1/128', 'ff00::/8'];
  const local = '-m addrtype --dst-type LOCAL ';
  return {
    name: 'nat',
    chains: new Map([
      [ports, published.flatMap(portRules)],
      [
        masquerade,
        [
          `-s ${loopback} -o ${bridge} -j MASQUERADE`,
          // An allocation that connects to a published port must see the reply come from the host.
          `-s ${subnet} -o ${bridge} -m conntrack --ctstate DNAT -j MASQUERADE`,
          `-s ${subnet} -o ${bridge} -j RETURN`,
          `-s ${subnet} ! -d ${groups} -j MASQUERADE`,
        ],
      ],
    ]),
    jumps: [
      { from: 'PREROUTING', first: false, match: local, to: ports },
      { from: 'OUTPUT', first: false, match: local, to: ports },
      { from: 'POSTROUTING', first: false, match: '', to: masquerade },
    ],
  };
}

function portRules({
  allocId,
  hostAddress,
  hostPort,
  address,
  port,
  protocol,
}: BridgeTraffic['published'][number]) {
  const to = address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
  const at = hostAddress === '' ? '' : `-d ${hostAddress} `;
  return protocolsOf(protocol).map(
    (p) => `${at}-p ${p} --dport ${hostPort} -m comment --comment ${allocId} -j DNAT --to-destination ${to}`,
  );
}

function replaceLines(before: readonly string[], { name, chains, jumps }: Table): string[] {
  const needsAdmin = name === 'filter' && !before.some((line) => line.startsWith(`:${adminChain} `));
  return [
    ...(needsAdmin ? [`:${adminChain} - [0:0]`] : []),
    // Declaring an existing chain flushes it.
    ...[...chains.keys()].map((chain) => `:${chain} - [0:0]`),
    ...[...chains].flatMap(([chain, rules]) => rules.map((rule) => `-A ${chain} ${rule}`)),
    ...jumps
      .filter(({ to }) => isBehindEngine(before, to))
      .flatMap(({ from, to }) => [`-D ${from} -j ${to}`, `-I ${from} 1 -j ${to}`]),
    ...jumps
      .filter(({ from, to }) => from === 'FORWARD' && lacksDockerJump(before, to))
      .map(({ to }) => `-I ${dockerUserChain} 1 -j ${to}`),
    ...jumps
      .filter(({ from, to }) => !before.some((line) => isJump(line, to) && line.startsWith(`-A ${from} `)))
      .map(({ from, first, match, to }) => `${first ? `-I ${from} 1` : `-A ${from}`} ${match}-j ${to}`),
  ];
}

function removeLines(before: readonly string[], ours: readonly string[]): string[] {
  const chains = ours.filter((chain) => before.some((line) => line.startsWith(`:${chain} `)));
  const jumps = before.filter((line) => chains.some((chain) => isJump(line, chain)));
  return [
    ...jumps.map((line) => line.replace(/^-A /, '-D ')),
    ...chains.map((chain) => `-F ${chain}`),
    ...chains.map((chain) => `-X ${chain}`),
    ...(chains.length > 0 && isAdminIdle(before, chains) ? [`-X ${adminChain}`] : []),
  ];
}

/**
 * Returns the `iptables-restore` input that removes the NAT rules that CNI plugins left for an allocation whose namespace
 * is gone. They are recognized by the allocation ID in their comments.
 */
export function leftoverRulesInput(current: string, allocId: string): string {
  const rules = linesOf(current, 'nat').filter((line) => line.includes(`id: \\"${allocId}\\"`));
  const chains = new Set(rules.flatMap((line) => / -j (CNI-[\w-]+)$/.exec(line)?.[1] ?? []));
  const jumps = rules.filter((line) => [...chains].some((chain) => isJump(line, chain)));
  if (jumps.length === 0) return '';
  return [
    '*nat',
    ...jumps.map((line) => line.replace(/^-A /, '-D ')),
    ...[...chains].flatMap((chain) => [`-F ${chain}`, `-X ${chain}`]),
    'COMMIT\n',
  ].join('\n');
}

/** Whether the admin chain is empty and only our chains jump to it. */
function isAdminIdle(before: readonly string[], ours: readonly string[]): boolean {
  if (!before.some((line) => line.startsWith(`:${adminChain} `))) return false;
  return !before.some(
    (line) =>
      line.startsWith(`-A ${adminChain} `) ||
      (isJump(line, adminChain) && !ours.some((chain) => line.startsWith(`-A ${chain} `))),
  );
}

function isJump(line: string, to: string): boolean {
  return line.startsWith('-A ') && line.endsWith(` -j ${to}`);
}

/** Returns one table's lines from `iptables-save` output. */
function linesOf(saved: string, table: string): string[] {
  const lines = saved.split('\n').map((line) => line.trim());
  const start = lines.indexOf(`*${table}`);
  if (start < 0) return [];
  const end = lines.indexOf('COMMIT', start);
  return lines.slice(start + 1, end < 0 ? undefined : end);
}
