// SPDX-License-Identifier: MPL-2.0
// Renders the agent's firewall policy for `iptables-restore --noflush`. Pure. Our chains are replaced atomically per
// table, so no stale rule survives.

import { adminChain, type BridgeTraffic, protocolsOf } from './bridge-traffic.ts';
import { areBeforeDefault, firstDefaultRule, iptablesChains, linesOf } from './host-rules.ts';
import { type FilteredPort, type NodePort, privateSources, type TaskAccess } from './task-access.ts';

/** In the order in which they are committed, so that the allow list is in place before a port is published. */
const tableNames = ['mangle', 'filter', 'nat'] as const;

interface Table {
  readonly name: (typeof tableNames)[number];
  /** The rules of our chains, by chain name. */
  readonly chains: ReadonlyMap<string, readonly string[]>;
  /** Jumps from the built-in chains to ours. */
  readonly jumps: readonly Jump[];
}

interface Jump {
  readonly from: string;
  /** Before or after the operator's rules, or between the explicit ones and those that deny everything else. */
  readonly place: 'first' | 'last' | 'before-default';
  readonly match: string;
  readonly to: string;
}

/**
 * Returns the `iptables-restore` input that changes the current rules (from `iptables-save`) to allow `traffic` on the
 * allocation bridge and `access` to the node. It removes all other rules of the agent that `owner` identifies.
 */
export function iptablesInput(
  current: string,
  owner: string,
  traffic: BridgeTraffic | undefined,
  access?: TaskAccess,
): string {
  const text = tablesOf(owner, traffic, access).flatMap((table) => {
    const before = linesOf(current, table.name);
    const unused = Object.values(chainNames(owner)).filter((chain) => !table.chains.has(chain));
    const lines = [...replaceLines(before, table), ...removeLines(before, unused)];
    return lines.length > 0 ? [`*${table.name}`, ...lines, 'COMMIT'] : [];
  });
  return text.length > 0 ? `${text.join('\n')}\n` : '';
}

/** Whether the `iptables-save` output jumps to all chains that an agent needs, each from the right place. */
export function hasRules(
  current: string,
  owner: string,
  traffic: BridgeTraffic | undefined,
  access?: TaskAccess,
): boolean {
  return tablesOf(owner, traffic, access).every(
    ({ name, jumps }) => jumpLines(linesOf(current, name), { name, jumps }).length === 0,
  );
}

function tablesOf(
  owner: string,
  traffic: BridgeTraffic | undefined,
  access: TaskAccess | undefined,
): Table[] {
  const parts = [
    ...(access
      ? [
          admissionTable(owner, access),
          ...clusterTable(owner, access),
          ...limitTable(owner, access),
          ...guardTable(owner, access),
        ]
      : []),
    ...(traffic ? [filterTable(traffic), natTable(traffic)] : []),
  ];
  return tableNames.map((name) => {
    const own = parts.filter((part) => part.name === name);
    return {
      name,
      chains: new Map(own.flatMap(({ chains }) => [...chains])),
      jumps: own.flatMap(({ jumps }) => jumps),
    };
  });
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
    cluster: `SERAI-CLUSTER-${owner}`,
    dns: `SERAI-DNS-${owner}`,
    tasks: `SERAI-TASKS-${owner}`,
    taskPorts: `SERAI-TASK-PORTS-${owner}`,
    published: `SERAI-PUBLISHED-${owner}`,
    guarded: `SERAI-GUARDED-${owner}`,
    nodes: `SERAI-NODES-${owner}`,
    privateNodes: `SERAI-PRIVATE-${owner}`,
    filtered: `SERAI-FILTERED-${owner}`,
    routed: `SERAI-ROUTED-${owner}`,
    sources: `SERAI-SOURCES-${owner}`,
  };
}

function portMatches({ hostAddress, hostPort }: NodePort, protocol?: string): string[] {
  const at = hostAddress === '' ? '-m addrtype --dst-type LOCAL' : `-d ${hostAddress}`;
  return protocolsOf(protocol).map((p) => `${at} -p ${p} --dport ${hostPort}`);
}

function admissionTable(owner: string, { interfaces, resolvers, ports, cluster }: TaskAccess): Table {
  const { dns, tasks, taskPorts } = chainNames(owner);
  const accept = (port: NodePort): string[] => portMatches(port).map((match) => `${match} -j ACCEPT`);
  return {
    name: 'filter',
    chains: new Map([
      // The DNS proxy itself responds only to the addresses of tasks.
      [dns, resolvers.flatMap((hostAddress) => accept({ hostAddress, hostPort: 53 }))],
      [
        tasks,
        [
          ...interfaces.map((name) => `-i ${iptablesName(name)} -j ${taskPorts}`),
          ...(cluster?.port ? [`-p udp --dport ${cluster.port} -j ACCEPT`] : []),
        ],
      ],
      [taskPorts, ports.flatMap(accept)],
    ]),
    jumps: [
      // This one is first in the list, because its position is counted in the rules as they were.
      { from: 'INPUT', place: 'before-default', match: '', to: tasks },
      { from: 'INPUT', place: 'first', match: '', to: dns },
    ],
  };
}

const iptablesName = (name: string): string => name.replace('*', '+');

/** The cluster network's own table has filtered these packets. This chain keeps a default denial from dropping them. */
function clusterTable(owner: string, { cluster }: TaskAccess): Table[] {
  if (!cluster) return [];
  const chain = chainNames(owner).cluster;
  const rules = cluster.interfaces.flatMap((name) =>
    ['-i', '-o'].map((side) => `${side} ${iptablesName(name)} -j ACCEPT`),
  );
  return [
    {
      name: 'filter',
      chains: new Map([[chain, rules]]),
      jumps: [{ from: 'FORWARD', place: 'first', match: '', to: chain }],
    },
  ];
}

/** The allow list applies before any address translation, so it doesn't matter which program publishes a port. */
function limitTable(owner: string, { interfaces, engineInterfaces, limit }: TaskAccess): Table[] {
  if (!limit) return [];
  const { published, routed, sources } = chainNames(owner);
  const allowed = [
    '-m conntrack --ctdir REPLY --ctstate RELATED,ESTABLISHED',
    ...['lo', ...interfaces].map((name) => `-i ${iptablesName(name)}`),
    ...limit.allowFrom.map((network) => `-s ${network}`),
  ];
  // Before version 28, Docker lets a neighbor that routes to a container's own address reach its published ports.
  const direct = '-m conntrack --ctstate NEW -m conntrack ! --ctstate DNAT';
  const chains = new Map([
    [sources, [...allowed.map((match) => `${match} -j RETURN`), '-j DROP']],
    [published, limit.ports.flatMap((port) => portMatches(port)).map((match) => `${match} -j ${sources}`)],
    [routed, engineInterfaces.map((name) => `-o ${name} ${direct} -j ${sources}`)],
  ]);
  const jumps: Jump[] = [
    { from: 'PREROUTING', place: 'first', match: '', to: published },
    { from: 'FORWARD', place: 'first', match: '', to: routed },
  ];
  return [{ name: 'mangle', chains, jumps }];
}

function guardTable(owner: string, { family, interfaces, guard }: TaskAccess): Table[] {
  if (!guard) return [];
  const { guarded, nodes, privateNodes, filtered } = chainNames(owner);
  const spare = (matches: readonly string[]): string[] => matches.map((match) => `${match} -j RETURN`);
  const send = (ports: readonly NodePort[], chain: string): string[] =>
    ports.flatMap((port) => portMatches(port)).map((match) => `${match} -j ${chain}`);
  const allowed = spare([
    ...['lo', ...interfaces].map((name) => `-i ${iptablesName(name)}`),
    ...guard.allowFrom.map((network) => `-s ${network}`),
  ]);
  const chains = new Map([
    [nodes, [...allowed, '-j DROP']],
    [privateNodes, [...spare(privateSources[family].map((network) => `-s ${network}`)), `-j ${nodes}`]],
    [filtered, guard.filteredPorts.flatMap((port) => filterRules(port, nodes))],
    [
      guarded,
      [
        ...spare(['-m conntrack --ctstate RELATED,ESTABLISHED']),
        ...send(guard.ports, nodes),
        ...send(guard.dynamicPorts, privateNodes),
        `-j ${filtered}`,
      ],
    ],
  ]);
  return [
    { name: 'mangle', chains, jumps: [{ from: 'PREROUTING', place: 'first', match: '', to: guarded }] },
  ];
}

/** Repeats the host firewall's rules for a published port. A denied source still passes if it is one of the cluster's nodes. */
function filterRules(port: FilteredPort, nodesChain: string): string[] {
  return port.rules.map(({ network, interfaceName, isAccepted }) =>
    [
      ...(network ? [`-s ${network}`] : []),
      ...(interfaceName ? [`-i ${iptablesName(interfaceName)}`] : []),
      ...portMatches(port, port.protocol),
      isAccepted ? '-j RETURN' : `-g ${nodesChain}`,
    ].join(' '),
  );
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
  const jumps: Jump[] = [{ from: 'FORWARD', place: 'first', match: '', to: forward }];
  if (family === 'ipv4') {
    // Published ports answer on the host's loopback, for which the bridge has to let such addresses pass.
    chains.set(input, [
      `-s 127.0.0.0/8 -i ${bridge} -j DROP`,
      `-d 127.0.0.0/8 -i ${bridge} -m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT -j DROP`,
    ]);
    jumps.push({ from: 'INPUT', place: 'first', match: '', to: input });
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
      { from: 'PREROUTING', place: 'last', match: local, to: ports },
      { from: 'OUTPUT', place: 'last', match: local, to: ports },
      { from: 'POSTROUTING', place: 'last', match: '', to: masquerade },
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
  const usesAdmin = chains.values().some((rules) => rules.some((rule) => rule.endsWith(adminChain)));
  const needsAdmin = usesAdmin && !before.some((line) => line.startsWith(`:${adminChain} `));
  return [
    ...(needsAdmin ? [`:${adminChain} - [0:0]`] : []),
    // Declaring an existing chain flushes it.
    ...[...chains.keys()].map((chain) => `:${chain} - [0:0]`),
    ...[...chains].flatMap(([chain, rules]) => rules.map((rule) => `-A ${chain} ${rule}`)),
    ...jumpLines(before, { name, jumps }),
  ];
}

/** Returns the lines that add the missing jumps of a table, and move the misplaced ones. */
function jumpLines(before: readonly string[], { name, jumps }: Pick<Table, 'name' | 'jumps'>): string[] {
  return jumps.flatMap(({ from, place, match, to }) => {
    if (place === 'before-default') return beforeDefaultLines(before, from, to);
    const isThere = before.some((line) => isJump(line, to) && line.startsWith(`-A ${from} `));
    const add = `${place === 'first' ? `-I ${from} 1` : `-A ${from}`} ${match}-j ${to}`;
    const isForward = name === 'filter' && from === 'FORWARD';
    return [
      ...(isForward && isBehindEngine(before, to) ? [`-D ${from} -j ${to}`, add] : []),
      ...(isForward && lacksDockerJump(before, to) ? [`-I ${dockerUserChain} 1 -j ${to}`] : []),
      ...(isThere ? [] : [add]),
    ];
  });
}

function beforeDefaultLines(before: readonly string[], from: string, to: string): string[] {
  const chains = iptablesChains(before);
  const chain = chains.find(({ name }) => name === from);
  const present = chain?.rules.filter(({ jump }) => jump === to) ?? [];
  if (chain && present.length === 1 && areBeforeDefault(chains, chain, present)) return [];
  const end = chain && firstDefaultRule(chains, chain);
  const position = end ? chain.rules.filter(({ jump }) => jump !== to).indexOf(end) + 1 : 0;
  return [
    ...present.map(() => `-D ${from} -j ${to}`),
    `${end ? `-I ${from} ${position}` : `-A ${from}`} -j ${to}`,
  ];
}

function removeLines(before: readonly string[], ours: readonly string[]): string[] {
  const chains = ours.filter((chain) => before.some((line) => line.startsWith(`:${chain} `)));
  const jumps = before.filter((line) => chains.some((chain) => isJump(line, chain)));
  return [
    ...jumps.map((line) => line.replace(/^-A /, '-D ')),
    ...chains.map((chain) => `-F ${chain}`),
    ...chains.map((chain) => `-X ${chain}`),
    ...(chains.some((chain) => chain.startsWith('SERAI-FORWARD-')) && isAdminIdle(before, chains)
      ? [`-X ${adminChain}`]
      : []),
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
