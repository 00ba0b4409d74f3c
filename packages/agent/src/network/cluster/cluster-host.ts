// SPDX-License-Identifier: MPL-2.0
// Applies a node's plan for the cluster network with nft, ip and wg. Everything stays in place when the agent exits.

import { statSync } from 'node:fs';
import type { NetworkPeer } from '@serai/api';
import { AppError } from '#base';
import { nodeAddressesOf } from '#model';
import { interfaceName } from '../cni/plugin-chain.ts';
import { enableSetting, forwardingSettings } from '../forwarding.ts';
import { mustRun } from '../host-command.ts';
import type { NetworkHost } from '../network-host.ts';
import { HostNftTable, nftCommand } from '../nft.ts';
import { type NftTable, nftRemoval } from '../nft-table.ts';
import { clusterMtu, type TunnelPlan } from './paths.ts';
import { allocInterface, clusterTable, filteredMark, interfacePrefixes } from './rules.ts';
import { openTunnel, type TunnelIdentity, wgRunner } from './wireguard.ts';

/** Marks the cluster network's routes, so that they can be told from the host's. */
export const routeProtocol = '213';
/** The priority of the routing rules that hold confined tasks' packets until the table has marked them. */
export const heldRulePriority = 94;
/** The priorities of rules that earlier releases added. One of them could let packets skip the hold. */
const leftoverPriorities = [93, 96];
/** Interval in seconds of the packets that keep a NAT's mapping for the tunnel. */
const keepaliveSeconds = '25';
/** Maximum number of peers that one run of `wg` changes, which keeps its command line short. */
const maxPeersPerCommand = 200;

/** Returns the cluster network's routing rules with their priorities, which come before those of VPN clients. */
function routingRules(range: string): (readonly [priority: number, rule: string])[] {
  const unmarked = `fwmark 0/${filteredMark} prohibit`;
  return [
    [heldRulePriority + 1, `to ${range} iif lo lookup main`],
    [97, `from ${range} iif lo lookup main`],
    [98, `to ${range} ${unmarked}`],
    [99, `from ${range} ${unmarked}`],
  ];
}

/** Returns the `ip` commands that correct the listed routing rules. */
function ruleChanges(range: string, listing: string): string[] {
  // The listing may include addresses, whose lines start with the index of their interface.
  const lines = listing.split('\n').filter((line) => line.includes(` ${range} `) && !/ inet6? /.test(line));
  const has = (priority: number): boolean => lines.some((line) => line.startsWith(`${priority}:`));
  return [
    ...routingRules(range).flatMap(([priority, rule]) =>
      has(priority) ? [] : `rule add priority ${priority} ${rule}`,
    ),
    ...leftoverPriorities.filter(has).map((priority) => `rule delete priority ${priority} to ${range}`),
  ];
}

/** Returns why a host can't run the cluster network, or can't connect it to other nodes. Each is '' if it can. */
export async function clusterHostProblems(machine: NetworkHost): Promise<{ local: string; tunnel: string }> {
  const lacks = async (command: string, name: string): Promise<string> =>
    (await machine.hasCommand(command))
      ? ''
      : `the "${command}" command is missing: install the package ${name}`;
  return {
    local: machine.isRoot
      ? (await lacks('ip', 'iproute2')) ||
        (await lacks('nsenter', 'util-linux')) ||
        (await lacks('nft', 'nftables'))
      : 'the agent does not run as root',
    tunnel: await lacks('wg', 'wireguard-tools'),
  };
}

/** The state of one host's cluster network in the kernel. It runs commands only for what has changed. */
export class ClusterHost {
  readonly #machine: NetworkHost;
  /** wireguard-go keeps its socket under this name in a directory that network namespaces may share. */
  readonly #tunnel: string;
  readonly #table: HostNftTable;
  #routing = '';
  #identity = '';
  #plan: TunnelPlan | undefined;

  constructor(machine: NetworkHost) {
    this.#machine = machine;
    this.#table = new HostNftTable(machine.run, clusterTable);
    const namespace = statSync('/proc/self/ns/net', { throwIfNoEntry: false })?.ino ?? 0;
    this.#tunnel = interfacePrefixes.tunnel + namespace.toString(16).slice(-8);
  }

  /** Returns the networks that the host has routes to, other than the cluster network and a VPN's halves of the Internet. */
  async routes(): Promise<string[]> {
    const listed = await mustRun(this.#machine.run, {
      file: 'ip',
      args: ['-4', 'route', 'show', 'table', 'all'],
    });
    const lines = listed
      .split('\n')
      .filter((line) => !line.includes(` proto ${routeProtocol} `) && !/ dev sr[aw]-/.test(line));
    const networks = lines.flatMap(
      (line) => /^(?:local )?(\d[\d.]+(\/(?:[89]|\d\d))?) /.exec(line)?.[1] ?? [],
    );
    return [...new Set(networks)];
  }

  /**
   * Reads the table, routing rules, routes and addresses back, and forgets what differs, so that it is applied again. A link
   * that was down has lost its routes. Returns the damaged parts, and those of `addresses` that need `connect` again.
   */
  async check(
    range: string,
    { Blocks }: NetworkPeer,
    addresses: readonly string[],
  ): Promise<{ parts: string[]; detached: string[] }> {
    const { run } = this.#machine;
    const [rules, listing] = await Promise.all([
      this.#table.isIntact(),
      mustRun(run, {
        file: 'ip',
        args: ['-4', '-oneline', '-batch', '-'],
        input: `rule show\nroute show proto ${routeProtocol}\naddress show\n`,
      }),
    ]);
    const text = `\n${listing.replace(/[ \t]+/g, ' ')}`;
    const { node, link } = nodeAddressesOf(Blocks);
    const hasLine = (start: string): boolean => text.includes(`\n${start} `);
    const hasLink = (name: string, own: readonly string[], routes: readonly string[]): boolean =>
      own.every((address) => text.includes(` ${name} inet ${address}/32 `)) &&
      routes.every((to) => hasLine(`${to.replace('/32', '')} dev ${name}`));
    const detached = addresses.filter((address) => !hasLink(allocInterface(address), [node], [address]));
    const intact = {
      rules,
      routes:
        ruleChanges(range, text).length === 0 &&
        [range, ...(Blocks ?? [])].every((network) => hasLine(`unreachable ${network}`)),
      tunnel:
        !this.#plan?.peers.size || hasLink(this.#tunnel, [node, link], [range, ...this.#plan.narrow.keys()]),
      interfaces: detached.length === 0,
    };
    if (!intact.rules) this.#table.forget();
    if (!intact.routes) this.#routing = '';
    if (!intact.tunnel) this.#identity = '';
    return { parts: Object.entries(intact).flatMap(([part, isIntact]) => (isIntact ? [] : part)), detached };
  }

  async applyRules(table: NftTable): Promise<void> {
    // A table that can't be changed in place is replaced whole, which can reset a busy connection.
    await this.#table.applyInPlace(table).catch(() => this.#table.apply(table));
  }

  /**
   * Makes the range unreachable except by more specific routes, so that its packets never leave in plaintext. Forwarded
   * packets need the table's mark, so that a flushed firewall stops them.
   */
  async applyRouting(range: string, { Blocks }: NetworkPeer): Promise<void> {
    const routing = JSON.stringify([range, Blocks]);
    if (routing === this.#routing) return;
    const present = await mustRun(this.#machine.run, { file: 'ip', args: ['-4', 'rule', 'show'] });
    await enableSetting(this.#machine, forwardingSettings.validMark);
    await this.#ip([
      `route replace unreachable ${range} proto ${routeProtocol} metric 1000`,
      ...(Blocks ?? []).map((block) => `route replace unreachable ${block} proto ${routeProtocol}`),
      ...ruleChanges(range, present),
    ]);
    await enableSetting(this.#machine, forwardingSettings.ipv4);
    this.#routing = routing;
  }

  /** Returns the endpoint of each peer by its public key, as WireGuard has last seen it. Undefined without a tunnel. */
  async endpoints(): Promise<Map<string, string> | undefined> {
    const { exitCode, stdout } = await wgRunner(this.#machine)({
      file: 'wg',
      args: ['show', this.#tunnel, 'endpoints'],
    });
    const hasPeers = [...(this.#plan?.peers.keys() ?? [])].every((key) => stdout.includes(key));
    if (exitCode !== 0 || !hasPeers) this.#identity = '';
    if (exitCode !== 0) return undefined;
    return new Map(
      Array.from(stdout.matchAll(/^(\S+)\t(\S+)$/gm), ([, key = '', at = '']) => [
        key,
        at === '(none)' ? '' : at,
      ]),
    );
  }

  /** Creates the tunnel if it is needed, and updates its key, peers and routes. */
  async applyTunnel(
    range: string,
    { self, identity, plan }: { self: NetworkPeer; identity: TunnelIdentity; plan: TunnelPlan },
  ): Promise<void> {
    if (plan.peers.size === 0 && this.#plan?.peers.size === 0) return;
    const text = JSON.stringify([identity, range, self.Blocks?.[0]]);
    const before = this.#identity === text ? this.#plan : undefined;
    this.#plan = undefined;
    if (plan.peers.size === 0) {
      await this.#machine.run({ file: 'ip', args: ['link', 'delete', this.#tunnel] });
      this.#plan = plan;
      this.#identity = '';
      return;
    }
    const { node, link } = nodeAddressesOf(self.Blocks);
    const route = (to: string): string => `${to} dev ${this.#tunnel} proto ${routeProtocol} src ${node}`;
    if (!before) {
      await openTunnel(this.#machine, this.#tunnel, identity);
      await this.#ip([
        ...[node, link].map((address) => `address replace ${address}/32 dev ${this.#tunnel}`),
        `link set ${this.#tunnel} mtu ${clusterMtu} up`,
        `route replace ${route(range)}`,
      ]).catch((error: unknown) => {
        const fix = `if another program uses UDP port ${identity.port}, set client.cluster_network_port`;
        throw new AppError('unavailable', `${AppError.from(error).message}; ${fix}`);
      });
      await this.#machine.set(`/proc/sys/net/ipv4/conf/${this.#tunnel}/send_redirects`, '0');
    }
    await this.#applyPeers(before, plan);
    const wider = [...(before?.narrow.keys() ?? [])].filter((block) => !plan.narrow.has(block));
    const narrower = [...plan.narrow].filter(([block, mtu]) => before?.narrow.get(block) !== mtu);
    await this.#ip([
      ...wider.map((block) => `route delete ${route(block)}`),
      ...narrower.map(([block, mtu]) => `route replace ${route(block)} mtu ${mtu}`),
    ]);
    this.#identity = text;
    this.#plan = plan;
  }

  async #applyPeers(before: TunnelPlan | undefined, plan: TunnelPlan): Promise<void> {
    const present = before ? undefined : await this.endpoints();
    const gone = [...(before?.peers ?? present ?? []).keys()]
      .map(String)
      .filter((key) => !plan.peers.has(key));
    const changes = gone.map((key) => ['peer', key, 'remove']);
    for (const [key, { endpoint, allowed }] of plan.peers) {
      const known = before?.peers.get(key);
      // After a restart, WireGuard knows better where a peer behind NAT is.
      const isMoved = endpoint !== '' && (known ? known.endpoint !== endpoint : !present?.get(key));
      if (known?.allowed === allowed && !isMoved) continue;
      // Turning the keepalive on starts a handshake. A peer that tried this node's new key too early would wait for 5 s.
      if (present?.has(key)) changes.push(['peer', key, 'persistent-keepalive', 'off']);
      changes.push([
        'peer',
        key,
        ...(isMoved ? ['endpoint', endpoint] : []),
        'persistent-keepalive',
        keepaliveSeconds,
        'allowed-ips',
        allowed,
      ]);
    }
    for (let at = 0; at < changes.length; at += maxPeersPerCommand)
      await mustRun(wgRunner(this.#machine), {
        file: 'wg',
        args: ['set', this.#tunnel, ...changes.slice(at, at + maxPeersPerCommand).flat()],
      });
  }

  /** Gives a network namespace its interface and routes, or restores them. The rules for the address must be in place. */
  async connect(
    namespace: string,
    {
      address,
      self,
      isRepair,
    }: { readonly address: string; readonly self: NetworkPeer; readonly isRepair?: boolean },
  ): Promise<void> {
    const { run, set, exists } = this.#machine;
    const name = allocInterface(address);
    const gateway = nodeAddressesOf(self.Blocks).node;
    const inside = [
      `address replace ${address}/32 dev ${interfaceName}`,
      `link set ${interfaceName} addrgenmode none up`,
      `route replace default via ${gateway} dev ${interfaceName} onlink`,
    ];
    const pair = `link add ${name} mtu ${clusterMtu} type veth peer name ${interfaceName} mtu ${clusterMtu} netns ${namespace}`;
    const isPresent = isRepair && (await this.isConnected(address));
    await this.#ip([...(isPresent ? [] : [pair]), `address replace ${gateway}/32 dev ${name}`]);
    // The table filters IPv4 only.
    const ipv6 = `/proc/sys/net/ipv6/conf/${name}/disable_ipv6`;
    if (await exists(ipv6)) await set(ipv6, '1');
    await set(`/proc/sys/net/ipv4/conf/${name}/route_localnet`, '1');
    await Promise.all([
      this.#ip([
        `link set ${name} up`,
        `route replace ${address} dev ${name} proto ${routeProtocol} src ${gateway}`,
      ]),
      mustRun(run, {
        file: 'nsenter',
        args: [`--net=${namespace}`, 'ip', '-batch', '-'],
        input: `${inside.join('\n')}\n`,
      }),
    ]);
  }

  async isConnected(address: string): Promise<boolean> {
    return await this.#machine.exists(`/proc/sys/net/ipv4/conf/${allocInterface(address)}`);
  }

  async disconnect(address: string): Promise<void> {
    await this.#machine.run({ file: 'ip', args: ['link', 'delete', allocInterface(address)] });
  }

  /** Removes the tunnel, the routes and the table. */
  async remove(range: string): Promise<void> {
    const lines = [
      `link delete ${this.#tunnel}`,
      `route flush proto ${routeProtocol}`,
      ...routingRules(range).map(([priority, rule]) => `rule delete priority ${priority} ${rule}`),
      ...leftoverPriorities.map((priority) => `rule delete priority ${priority} to ${range}`),
    ];
    await this.#machine.run({ file: 'ip', args: ['-force', '-batch', '-'], input: `${lines.join('\n')}\n` });
    await mustRun(this.#machine.run, nftCommand(nftRemoval(clusterTable)));
    this.#table.forget();
    [this.#plan, this.#routing, this.#identity] = [undefined, '', ''];
  }

  async #ip(lines: readonly string[]): Promise<void> {
    if (lines.length > 0)
      await mustRun(this.#machine.run, { file: 'ip', args: ['-batch', '-'], input: `${lines.join('\n')}\n` });
  }
}
