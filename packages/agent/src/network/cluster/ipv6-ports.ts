// SPDX-License-Identifier: MPL-2.0
// Publishes the static ports of the cluster network over IPv6. Such an allocation gets an IPv6 address that only its own
// node routes, and that carries nothing but connections to those ports.

import { ipv4Number } from '#model';
import { interfaceName } from '../cni/plugin-chain.ts';
import { protocolsOf } from '../firewall/bridge-traffic.ts';
import { enableSetting, forwardingSettings, ipv6Interfaces } from '../forwarding.ts';
import { mustRun } from '../host-command.ts';
import { setNamespaceSysctls } from '../namespaces.ts';
import type { NetworkHost } from '../network-host.ts';
import type { NetworkRecord } from '../network-record.ts';
import { HostNftTable, nftCommand } from '../nft.ts';
import { type NftTable, nftChain, nftRemoval } from '../nft-table.ts';
import { type HostPort, isLoopback } from '../ports.ts';
import { allocInterface, filteredMark, interfacePrefixes } from './rules.ts';

const table = 'ip6 serai_cluster';
const prefix = 'fd73:6572:6169::';
/** The IPv6 addresses of allocations. Each ends in the allocation's IPv4 address. */
export const allocIpv6Network = `${prefix}/96`;
const gateway = 'fe80::1';
/** As with IPv4, forwarded packets need the table's mark, so that a flushed firewall stops them. */
const routingRules = [
  ['96', `to ${allocIpv6Network} iif lo lookup main`],
  ['98', `to ${allocIpv6Network} fwmark 0/${filteredMark} prohibit`],
] as const;

/** Returns the IPv6 address of an allocation, given its IPv4 address. */
export function ipv6Of(address: string): string {
  const value = ipv4Number(address);
  return `${prefix}${(value >>> 16).toString(16)}:${(value & 0xffff).toString(16)}`;
}

/** Whether a static port is also published over IPv6. */
export const isOnIpv6 = ({ hostAddress }: HostPort): boolean =>
  hostAddress === '' || (hostAddress.includes(':') && !isLoopback(hostAddress));

/** Whether any of an allocation's static ports can be reached over IPv6 on this host. */
export async function needsIpv6(
  machine: Pick<NetworkHost, 'read'>,
  ports: readonly HostPort[],
): Promise<boolean> {
  return ports.some(isOnIpv6) && (await ipv6Interfaces(machine)).length > 0;
}

/** Returns the table for the static ports of allocations, given by their IPv4 addresses. */
function planTable(ports: ReadonlyMap<string, readonly HostPort[]>): NftTable {
  const allocs = `"${interfacePrefixes.alloc}*"`;
  const neighbors = 'icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept';
  const toPorts = 'ip6 daddr != ::1 ip6 daddr != fe80::/10 fib daddr type local jump ports';
  const translations = [...ports].flatMap(([address, own]) =>
    own.flatMap(({ hostAddress, hostPort, port, protocol }) =>
      protocolsOf(protocol).map(
        (p) =>
          `${hostAddress && `ip6 daddr ${hostAddress} `}${p} dport ${hostPort} dnat to [${ipv6Of(address)}]:${port}`,
      ),
    ),
  );
  const guard = [`iifname != ${allocs} accept`, neighbors, 'iifname . ip6 saddr != @sources drop'];
  const seen = [`ip6 daddr ${allocIpv6Network} ct status dnat meta mark set meta mark | ${filteredMark}`];
  const forward = [
    `iifname ${allocs} ct direction reply accept`,
    `iifname ${allocs} reject`,
    `oifname ${allocs} ct status dnat accept`,
    `oifname ${allocs} drop`,
  ];
  const input = [`iifname != ${allocs} accept`, neighbors, 'ct direction reply accept', 'reject'];
  const elements = [...ports.keys()].map((address) => `"${allocInterface(address)}" . ${ipv6Of(address)}`);
  return {
    sets: new Map([['sources', { type: 'ifname . ipv6_addr', elements }]]),
    chains: new Map([
      nftChain('ports', '', translations),
      nftChain('guard', 'filter hook prerouting priority -300', guard),
      nftChain('translate', 'nat hook prerouting priority -101', [`iifname != ${allocs} ${toPorts}`]),
      nftChain('translate_local', 'nat hook output priority -101', [toPorts]),
      nftChain('seen', 'filter hook prerouting priority 10', seen),
      nftChain('forward', 'filter hook forward priority -10', forward),
      nftChain('input', 'filter hook input priority -10', input),
    ]),
  };
}

/** The IPv6 rules and routes of one host's cluster network. A host without such ports has none. */
export class Ipv6Ports {
  readonly #machine: NetworkHost;
  readonly #table: HostNftTable;
  /** Whether the host has the rules and routes. */
  #state: 'unknown' | 'absent' | 'present' = 'unknown';
  #addresses: ReadonlySet<string> = new Set();

  constructor(machine: NetworkHost) {
    this.#machine = machine;
    this.#table = new HostNftTable(machine.run, table);
  }

  /** Applies the rules for the networks that need them. Returns whether there are any. */
  async apply(networks: Iterable<Pick<NetworkRecord, 'cluster' | 'ports'>>): Promise<boolean> {
    const ports = new Map<string, readonly HostPort[]>();
    for (const { cluster, ports: own } of networks)
      if (cluster?.hasIpv6) ports.set(cluster.address, own.filter(isOnIpv6));
    const before = this.#state;
    if (before !== 'present') this.#table.forget();
    this.#state = 'unknown';
    this.#addresses = new Set(ports.keys());
    if (ports.size === 0) {
      if (before !== 'absent') await this.#remove();
      this.#state = 'absent';
      return false;
    }
    await this.#table.apply(planTable(ports));
    if (before !== 'present') await this.#route();
    this.#state = 'present';
    return true;
  }

  /** Whether the host still has the table that was applied, if any. */
  async isIntact(): Promise<boolean> {
    return this.#state !== 'present' || (await this.#table.isIntact());
  }

  /** Makes the next `apply` replace everything, after another program has removed rules. */
  forget(): void {
    this.#state = 'unknown';
  }

  /** Gives an allocation's interface its IPv6 address, if `apply` has added rules for it. */
  async connect(namespace: string, address: string): Promise<void> {
    if (!this.#addresses.has(address)) return;
    const { run, set } = this.#machine;
    const name = allocInterface(address);
    const own = ipv6Of(address);
    await set(`/proc/sys/net/ipv6/conf/${name}/disable_ipv6`, '0');
    await this.#ip([
      `address replace ${gateway}/64 dev ${name} nodad`,
      `route replace ${own}/128 dev ${name}`,
    ]);
    await setNamespaceSysctls(run, namespace, { [`ipv6/conf/${interfaceName}/disable_ipv6`]: '0' });
    const inside = [
      ...['fe80::2/64', `${own}/128`].map((each) => `address replace ${each} dev ${interfaceName} nodad`),
      `route replace ::/0 via ${gateway} dev ${interfaceName}`,
    ];
    await mustRun(run, {
      file: 'nsenter',
      args: [`--net=${namespace}`, 'ip', '-6', '-batch', '-'],
      input: `${inside.join('\n')}\n`,
    });
  }

  async #route(): Promise<void> {
    const { run } = this.#machine;
    const present = await mustRun(run, { file: 'ip', args: ['-6', 'rule', 'show'] });
    await this.#ip(
      routingRules.flatMap(([priority, rule]) =>
        new RegExp(`^${priority}:.* ${allocIpv6Network} `, 'm').test(present)
          ? []
          : `rule add priority ${priority} ${rule}`,
      ),
    );
    await enableSetting(this.#machine, forwardingSettings.ipv6);
  }

  /** Failures are ignored, since the kernel may have no IPv6. */
  async #remove(): Promise<void> {
    const { run } = this.#machine;
    const rules = routingRules.map(
      ([priority]) => `rule delete priority ${priority} to ${allocIpv6Network}\n`,
    );
    await Promise.all([
      run(nftCommand(nftRemoval(table))),
      run({ file: 'ip', args: ['-6', '-force', '-batch', '-'], input: rules.join('') }),
    ]);
  }

  async #ip(lines: readonly string[]): Promise<void> {
    const input = `${lines.join('\n')}\n`;
    if (lines.length > 0)
      await mustRun(this.#machine.run, { file: 'ip', args: ['-6', '-batch', '-'], input });
  }
}
