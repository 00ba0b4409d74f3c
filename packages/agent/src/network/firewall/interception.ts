// SPDX-License-Identifier: MPL-2.0
// The route and firewall rules inside an allocation's network namespace that send its connections to the mesh proxy.
// They end with the namespace.

import { type HostCommand, mustRun } from '../host-command.ts';
import { setNamespaceSysctls } from '../namespaces.ts';
import type { NetworkHost } from '../network-host.ts';
import { nftCommand } from '../nft.ts';
import { nftChain, nftReplacement } from '../nft-table.ts';

/** Which TCP connections of a network namespace go to a transparent proxy, and which may enter the namespace. */
export interface TrafficInterception {
  /** The IPv4 network whose connections go to the proxy. They keep their address, which tells the proxy their destination. */
  readonly network: string;
  readonly proxyPort: number;
  /** The users whose connections to `network` are rejected instead. */
  readonly excludedUids: readonly number[];
  /** The only TCP ports that accept connections from outside the namespace. */
  readonly openPorts: readonly number[];
}

/** Sends a network namespace's own TCP connections to one port of an IPv4 loopback address to another port of it. */
export interface PortRedirect {
  readonly address: string;
  readonly from: number;
  readonly to: number;
}

type InterceptionHost = Pick<NetworkHost, 'run' | 'hasCommand' | 'exists'>;

const chain = 'SERAI-MESH';
const redirectChain = 'SERAI-UPSTREAMS';

const runnerIn =
  (host: InterceptionHost, netns: string) =>
  ({ file, args = [], input = '' }: HostCommand): Promise<string> =>
    mustRun(host.run, { file: 'nsenter', args: [`--net=${netns}`, file, ...args], input });

/**
 * The kernel forgets a half-closed connection after a minute or two, and with it the redirection, so that a late reply or
 * close would be lost. These keep it for as long as an established one: five days, in seconds.
 */
const halfClosedTimeouts = {
  'netfilter/nf_conntrack_tcp_timeout_close_wait': '432000',
  'netfilter/nf_conntrack_tcp_timeout_fin_wait': '432000',
};

function iptablesInput(
  { network, proxyPort, excludedUids, openPorts }: TrafficInterception,
  isIpv4: boolean,
): string {
  const reject = '-j REJECT --reject-with tcp-reset';
  const nat = ['*nat', `-I OUTPUT -d ${network} -p tcp -j DNAT --to-destination :${proxyPort}`, 'COMMIT'];
  const virtual = [
    `-A ${chain} -d ${network} -j DROP`,
    ...excludedUids.map((uid) => `-I OUTPUT -d ${network} -p tcp -m owner --uid-owner ${uid} ${reject}`),
  ];
  const lines = [
    ...(isIpv4 ? nat : []),
    ...['*filter', `:${chain} - [0:0]`, `-I INPUT ! -i lo -j ${chain}`],
    ...(isIpv4 ? virtual : []),
    ...openPorts.map((port) => `-A ${chain} -p tcp --dport ${port} -j RETURN`),
    ...[`-A ${chain} -p tcp --syn ${reject}`, 'COMMIT'],
  ];
  return `${lines.join('\n')}\n`;
}

function nftInput({ network, proxyPort, excludedUids, openPorts }: TrafficInterception): string {
  const virtual = `ip daddr ${network} meta l4proto tcp`;
  const excluded = excludedUids.map((uid) => `${virtual} meta skuid ${uid} reject with tcp reset`);
  return nftReplacement('inet serai_mesh', [
    nftChain('to_proxy', 'nat hook output priority -100', [`${virtual} dnat ip to ip daddr : ${proxyPort}`]),
    nftChain('outbound', 'filter hook output priority 0', excluded),
    nftChain('inbound', 'filter hook input priority 0', [
      'iif lo accept',
      `ip daddr ${network} drop`,
      ...openPorts.map((port) => `tcp dport ${port} accept`),
      'tcp flags & (syn | ack) == syn reject with tcp reset',
    ]),
  ]);
}

/**
 * Installs a transparent proxy's route and rules in a network namespace, with iptables or else nft, unless it has them.
 * @throws AppError with the output of the command that failed
 */
export async function interceptTraffic(
  host: InterceptionHost,
  netns: string,
  interception: TrafficInterception,
): Promise<void> {
  const inside = runnerIn(host, netns);
  if (await host.hasCommand('iptables-save')) {
    for (const name of (await host.exists('/proc/net/if_inet6')) ? ['iptables', 'ip6tables'] : ['iptables']) {
      if ((await inside({ file: `${name}-save` })).includes(chain)) continue;
      const input = iptablesInput(interception, name === 'iptables');
      await inside({ file: `${name}-restore`, args: ['--noflush', '--wait=30'], input });
    }
  } else await inside(nftCommand(nftInput(interception)));
  await setNamespaceSysctls(host.run, netns, halfClosedTimeouts);
  // The loopback source lets the proxy tell the allocation's own connections from any other.
  await inside({
    file: 'ip',
    args: `route replace local ${interception.network} dev lo src 127.0.0.1 table local`.split(' '),
  });
}

/**
 * Replaces the port redirects of a network namespace, with iptables or else nft.
 * @throws AppError with the output of the command that failed
 */
export async function redirectPorts(
  host: InterceptionHost,
  netns: string,
  redirects: readonly PortRedirect[],
): Promise<void> {
  const inside = runnerIn(host, netns);
  if (await host.hasCommand('iptables-save')) {
    const hasJump = (await inside({ file: 'iptables-save' })).includes(`-j ${redirectChain}`);
    const lines = [
      ...['*nat', `:${redirectChain} - [0:0]`],
      ...(hasJump ? [] : [`-I OUTPUT -j ${redirectChain}`]),
      ...redirects.map(
        ({ address, from, to }) =>
          `-A ${redirectChain} -d ${address} -p tcp --dport ${from} -j DNAT --to-destination ${address}:${to}`,
      ),
      'COMMIT\n',
    ];
    await inside({ file: 'iptables-restore', args: ['--noflush', '--wait=30'], input: lines.join('\n') });
  } else {
    const rules = redirects.map(
      ({ address, from, to }) => `ip daddr ${address} tcp dport ${from} dnat to ${address}:${to}`,
    );
    const chains = [nftChain('to_proxy', 'nat hook output priority -100', rules)];
    await inside(nftCommand(nftReplacement('ip serai_upstreams', chains)));
  }
  await setNamespaceSysctls(host.run, netns, halfClosedTimeouts);
}
