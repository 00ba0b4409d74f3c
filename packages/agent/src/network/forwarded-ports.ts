// SPDX-License-Identifier: MPL-2.0
// Finds the ports that other programs, such as Docker, forward before the host's firewall sees them. Pure.

import { matchesGlob } from '#base';
import { protocolsOf } from './firewall/bridge-traffic.ts';
import type { FirewallListing } from './firewall/host-firewall.ts';
import { type HostChain, iptablesChains, linesOf, nftChains } from './firewall/host-rules.ts';
import type { HostListener } from './node-listeners.ts';

/** Returns the ports that DNAT rules forward for any source on the interface `uplink`. A range has only its first port. */
export function forwardedPorts(listing: FirewallListing, uplink: string | undefined): HostListener[] {
  const ofSaved = (saved = ''): HostChain[] => iptablesChains(linesOf(saved, 'nat'));
  const { ipv4 = [], ipv6 = [] } = Object.groupBy(nftChains(listing.nft ?? ''), ({ table }) =>
    table.startsWith('ip6 ') ? 'ipv6' : 'ipv4',
  );
  return [
    ...portsOf([...ofSaved(listing.iptables), ...ipv4], uplink).map((port) => ({ ...port, isIpv6: false })),
    ...portsOf([...ofSaved(listing.ip6tables), ...ipv6], uplink).map((port) => ({ ...port, isIpv6: true })),
  ];
}

function portsOf(chains: readonly HostChain[], uplink = ''): Omit<HostListener, 'isIpv6'>[] {
  return chains
    .filter(({ table, name }) => !/ serai_\w+$/.test(table) && !/^(SERAI-|output$)/i.test(name))
    .flatMap(({ rules }) => rules)
    .filter(({ jump, text, networks }) => (jump === 'DNAT' || / dnat (ip6? )?to /.test(text)) && !networks)
    .filter(({ interfaces }) => interfaces?.some((name) => matchesGlob(name, uplink)) ?? true)
    .flatMap(({ text, ports = [], protocol: only }) => {
      const address = /(?:(?<!!) -d|\bdaddr) ([\da-f.:]+)/.exec(text)?.[1] ?? '';
      return ports.flatMap(([port]) =>
        protocolsOf(only || undefined).map((protocol) => ({ address, port, protocol })),
      );
    });
}
