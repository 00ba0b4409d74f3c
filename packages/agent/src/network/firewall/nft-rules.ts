// SPDX-License-Identifier: MPL-2.0
// Renders the bridge's firewall policy for `nft -f -`, for hosts without iptables. Pure. The agent owns one table and
// replaces it atomically.

import { type BridgeTraffic, protocolsOf } from './bridge-traffic.ts';

/**
 * Returns the nftables script that replaces an agent's firewall table for the allocation bridge network so that it
 * allows `traffic`, or removes the table if that is undefined. `owner` identifies the agent.
 */
export function nftInput(family: BridgeTraffic['family'], owner: string, traffic?: BridgeTraffic): string {
  const table = `${family === 'ipv4' ? 'ip' : 'ip6'} serai_${owner}`;
  // Deleting a missing table would fail.
  const removal = [`add table ${table}`, `delete table ${table}`];
  return `${[...removal, ...(traffic ? tableLines(table, traffic) : [])].join('\n')}\n`;
}

function tableLines(table: string, traffic: BridgeTraffic): string[] {
  return [
    `table ${table} {`,
    ...chain(
      'ports',
      '',
      traffic.published.flatMap((port) => portRules(port, traffic.family)),
    ),
    ...chain('prerouting', 'type nat hook prerouting priority -100', ['fib daddr type local jump ports']),
    ...chain('output', 'type nat hook output priority -100', ['fib daddr type local jump ports']),
    ...chain('postrouting', 'type nat hook postrouting priority 100', masqueradeRules(traffic)),
    ...chain('forward', 'type filter hook forward priority 0', forwardRules(traffic)),
    ...chain('input', 'type filter hook input priority 0', inputRules(traffic)),
    '}',
  ];
}

function chain(name: string, hook: string, rules: readonly string[]): string[] {
  const lines = [...(hook === '' ? [] : [`${hook};`]), ...rules];
  return [`  chain ${name} {`, ...lines.map((line) => `    ${line}`), '  }'];
}

function portRules(
  { allocId, hostAddress, hostPort, address, port, protocol }: BridgeTraffic['published'][number],
  family: BridgeTraffic['family'],
): string[] {
  const ip = family === 'ipv4' ? 'ip' : 'ip6';
  const to = family === 'ipv4' ? `${address}:${port}` : `[${address}]:${port}`;
  const at = hostAddress === '' ? '' : `${ip} daddr ${hostAddress} `;
  return protocolsOf(protocol).map((p) => `${at}${p} dport ${hostPort} dnat to ${to} comment "${allocId}"`);
}

function masqueradeRules({ family, bridge, subnet }: BridgeTraffic): string[] {
  const ip = family === 'ipv4' ? 'ip' : 'ip6';
  const [loopback, groups] = family === 'ipv4' ? ['127.0.0.0/8', '224.0.0.0/4'] : ['::1', 'ff00::/8'];
  return [
    `oifname "${bridge}" ${ip} saddr ${loopback} masquerade`,
    `oifname "${bridge}" ${ip} saddr ${subnet} ct status dnat masquerade`,
    `oifname "${bridge}" return`,
    `${ip} saddr ${subnet} ${ip} daddr != ${groups} masquerade`,
  ];
}

function forwardRules({ family, bridge, subnet, open }: BridgeTraffic): string[] {
  const ip = family === 'ipv4' ? 'ip' : 'ip6';
  return [
    // Only other machines and allocations pass this chain, and a port on the loopback is not for them.
    ...(family === 'ipv4'
      ? [`oifname "${bridge}" ct status dnat ct original ip daddr 127.0.0.0/8 drop`]
      : []),
    `oifname "${bridge}" ct state established,related accept`,
    `oifname "${bridge}" ct status dnat accept`,
    ...open.flatMap(({ address, port, protocol }) =>
      protocolsOf(protocol).map(
        (p) => `iifname "${bridge}" oifname "${bridge}" ${ip} daddr ${address} ${p} dport ${port} accept`,
      ),
    ),
    `oifname "${bridge}" reject`,
    `iifname "${bridge}" ${ip} saddr ${subnet} accept`,
    `iifname "${bridge}" drop`,
  ];
}

function inputRules({ family, bridge }: BridgeTraffic): string[] {
  if (family === 'ipv6') return [];
  return [
    `iifname "${bridge}" ip saddr 127.0.0.0/8 drop`,
    `iifname "${bridge}" ip daddr 127.0.0.0/8 ct state established,related accept`,
    `iifname "${bridge}" ip daddr 127.0.0.0/8 ct status dnat accept`,
    `iifname "${bridge}" ip daddr 127.0.0.0/8 drop`,
  ];
}
