// SPDX-License-Identifier: MPL-2.0
// The network for groups with `mode = "bridge"`: a host bridge to which CNI plugins connect allocations. The rules in
// firewall/ decide which traffic may pass.

import { isObject } from '#base';
import type { CniNetwork } from './cni/network-config.ts';
import type { CniAttachment } from './cni/plugin-chain.ts';
import { mustRun } from './host-command.ts';
import type { NetworkHost } from './network-host.ts';

/** The name, subnets and hairpin mode of the bridge for allocations. */
export interface BridgeOptions {
  readonly name: string;
  readonly subnet: string;
  /** Empty to disable IPv6. */
  readonly subnetIpv6: string;
  readonly hairpinMode: boolean;
}

/** The CNI plugins that bridge mode needs. */
export const bridgePlugins = ['bridge', 'host-local'];

/** Returns the CNI network for bridge mode. It has Nomad's name, so that both share address leases on one host. */
export function bridgeNetwork({ name, subnet, subnetIpv6, hairpinMode }: BridgeOptions): CniNetwork {
  const subnets = [subnet, subnetIpv6].filter((each) => each !== '');
  return {
    name: 'nomad',
    cniVersion: '0.4.0',
    disableCheck: false,
    plugins: [
      {
        type: 'bridge',
        bridge: name,
        isGateway: true,
        forceAddress: true,
        hairpinMode,
        ipam: {
          type: 'host-local',
          ranges: subnets.map((each) => [{ subnet: each }]),
          routes: subnets.map((each) => ({ dst: each.includes(':') ? '::/0' : '0.0.0.0/0' })),
        },
      },
    ],
  };
}

/** Prefix of the sysctls that pass bridged frames to iptables. They exist only with br_netfilter. */
const frameRules = '/proc/sys/net/bridge/bridge-nf-call';

/**
 * Makes traffic between allocations pass the firewall: with br_netfilter if available, and otherwise by isolating the
 * bridge ports and routing through the host. Also makes published ports reachable on the host's loopback.
 */
export async function configureBridgeFiltering(
  machine: NetworkHost,
  bridge: string,
  { result }: CniAttachment,
): Promise<void> {
  const settings = `/proc/sys/net/ipv4/conf/${bridge}`;
  await machine.set(`${settings}/route_localnet`, '1');
  const link = async (...args: string[]): Promise<void> => {
    await mustRun(machine.run, { file: 'ip', args: ['link', 'set', ...args] });
  };
  if (await canFilterFrames(machine)) {
    await link(bridge, 'type', 'bridge', 'nf_call_iptables', '1', 'nf_call_ip6tables', '1');
    return;
  }
  await machine.set(`${settings}/proxy_arp_pvlan`, '1');
  for (const name of hostInterfaces(result).filter((each) => each !== bridge))
    await link(name, 'type', 'bridge_slave', 'isolated', 'on');
}

/** Loads br_netfilter if needed, without enabling it for other bridges. */
export async function canFilterFrames({ exists, run, set }: NetworkHost): Promise<boolean> {
  const families = ['iptables', 'ip6tables', 'arptables'];
  if (await exists(`${frameRules}-iptables`)) return true;
  await run({ file: 'modprobe', args: ['br_netfilter'] }).catch(() => {});
  if (!(await exists(`${frameRules}-iptables`))) return false;
  for (const family of families) await set(`${frameRules}-${family}`, '0');
  return true;
}

function hostInterfaces(result: unknown): string[] {
  const found = isObject(result) && Array.isArray(result['interfaces']) ? result['interfaces'] : [];
  return found
    .filter(isObject)
    .filter((each) => !each['sandbox'])
    .map((each) => String(each['name']));
}
