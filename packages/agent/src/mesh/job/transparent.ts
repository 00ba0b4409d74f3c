// SPDX-License-Identifier: MPL-2.0
// Reads and validates a service's `transparent_proxy` block. Pure.

import type { ConsulProxy, Port, Service, TaskGroup } from '@serai/api';
import { meshServicesOf, sidecarPortLabel } from './services.ts';

/** The network of the virtual IP addresses of mesh services. */
export const meshVirtualNetwork = '240.0.0.0/5';
/** Maximum number of entries in one `exclude_*` list of a `transparent_proxy` block. A job with more is rejected. */
const maxTransparentExclusions = 128;
const defaultOutboundPort = 15_001;
const dnsPort = 53;

type TransparentProxy = NonNullable<ConsulProxy['TransparentProxy']>;

/** Returns a service's `transparent_proxy` block, if it has one. */
export const transparentProxyOf = (service: Service): TransparentProxy | undefined =>
  service.Connect?.SidecarService?.Proxy?.TransparentProxy ?? undefined;

/** Returns the port in the allocation's network on which a transparent proxy accepts the tasks' connections. */
export const transparentOutboundPort = ({ OutboundPort }: TransparentProxy): number =>
  OutboundPort || defaultOutboundPort;

/** Returns the static and dynamic ports of a group's network. */
export const groupNetworkPorts = ({ Networks }: TaskGroup): Port[] =>
  (Networks ?? []).flatMap(({ ReservedPorts, DynamicPorts }) => [
    ...(ReservedPorts ?? []),
    ...(DynamicPorts ?? []),
  ]);

/**
 * Returns the labels and numbers of the ports that accept connections from outside a group with a transparent proxy: the
 * sidecar's, exposed ones, static ones and excluded ones.
 */
export function transparentOpenPorts(group: TaskGroup, service: Service): string[] {
  return [
    sidecarPortLabel(service),
    ...(service.Checks ?? []).filter(({ Expose }) => Expose).map(({ PortLabel }) => PortLabel),
    ...(service.Connect?.SidecarService?.Proxy?.Expose?.Paths ?? []).map(({ ListenerPort }) => ListenerPort),
    ...(group.Networks ?? []).flatMap(({ ReservedPorts }) => ReservedPorts ?? []).map(({ Label }) => Label),
    ...(transparentProxyOf(service)?.ExcludeInboundPorts ?? []),
  ];
}

/** Returns the labels of a group's published ports, and those of the `further` port numbers, that a service's transparent proxy closes. */
export function transparentClosedPorts(
  group: TaskGroup,
  service: Service,
  further: readonly string[] = [],
): string[] {
  if (!transparentProxyOf(service)) return [];
  const ports = groupNetworkPorts(group);
  const inside = new Map(
    ports.map(({ Label, To, Value }) => [Label, String((To > 0 ? To : Value) || Label)]),
  );
  const open = new Set(transparentOpenPorts(group, service).map((port) => inside.get(port) ?? port));
  return [...new Set([...inside.keys(), ...further])].filter((port) => !open.has(inside.get(port) ?? port));
}

/** Returns the port numbers that a group's checks connect to at the allocation's own address. */
const directlyCheckedPorts = ({ Services }: TaskGroup): string[] =>
  (Services ?? []).flatMap(({ Checks, PortLabel }) =>
    (Checks ?? [])
      .filter(
        ({ Type, Expose, AddressMode }) => Type !== 'script' && !Expose && AddressMode.startsWith('alloc'),
      )
      .map((check) => check.PortLabel || PortLabel)
      .filter((port) => /^\d+$/.test(port)),
  );

const isNumberIn = (text: string, least: number, most: number): boolean =>
  /^\d{1,10}$/.test(text) && Number(text) >= least && Number(text) <= most;

/** Warns about the parts of a group that don't get the node's DNS proxy, which resolves virtual names. */
function warnOfUnresolvedNames(group: TaskGroup, warn: (text: string) => void): void {
  const otherwise = 'DNS servers that forward to the catalog';
  if (group.Networks?.[0]?.Mode.startsWith('cni/'))
    warn(`names in virtual.consul resolve only in bridge mode, or through ${otherwise}`);
  const dns = groupNetworkPorts(group).find(({ Value, To }) => Value === dnsPort || To === dnsPort);
  if (dns)
    warn(
      `port ${JSON.stringify(dns.Label)} uses port ${dnsPort}, so the group gets no DNS proxy: names in virtual.consul resolve only through ${otherwise}`,
    );
  for (const { Name, Driver } of group.Tasks ?? [])
    if (Driver === 'raw_exec' || Driver === 'qemu')
      warn(
        `task ${JSON.stringify(Name)} uses ${Driver}, so it gets no DNS proxy: names in virtual.consul resolve only through ${otherwise}`,
      );
}

/** Reports the errors of a service's `transparent_proxy` block, and warns about its options that have no effect. */
export function checkTransparentProxy(place: {
  readonly group: TaskGroup;
  readonly service: Service;
  readonly error: (text: string) => void;
  readonly warn: (text: string) => void;
}): void {
  const { group, service, error, warn } = place;
  const block = transparentProxyOf(service);
  if (!block) return;
  const inbound = block.ExcludeInboundPorts ?? [];
  const uids = block.ExcludeUIDs ?? [];
  if (Math.max(inbound.length, uids.length) > maxTransparentExclusions) {
    error(`transparent_proxy can exclude at most ${maxTransparentExclusions} ports and as many users`);
    return;
  }
  if (meshServicesOf(group).length > 1)
    error(
      'a group with transparent_proxy can have only one connect block, which is the identity of its connections',
    );
  const [network] = group.Networks ?? [];
  if (!block.NoDNS && network?.DNS?.Servers?.length)
    error(
      "transparent_proxy needs the node's DNS proxy: remove the network's dns servers, or set no_dns = true",
    );
  if (!block.NoDNS) warnOfUnresolvedNames(group, warn);
  const labels = new Set(groupNetworkPorts(group).map(({ Label }) => Label));
  for (const port of inbound.filter((each) => !labels.has(each) && !isNumberIn(each, 1, 65_535)))
    error(
      `exclude_inbound_ports: ${JSON.stringify(port)} is not a port number or a label in the group's network block`,
    );
  for (const uid of uids.filter((each) => !isNumberIn(each, 0, 2 ** 32 - 2)))
    error(`exclude_uids: ${JSON.stringify(uid)} is not a numeric user ID`);
  if (block.UID !== '')
    warn('the uid of transparent_proxy has no effect: the proxy does not run in the allocation');
  const outbound = {
    exclude_outbound_ports: block.ExcludeOutboundPorts,
    exclude_outbound_cidrs: block.ExcludeOutboundCIDRs,
  };
  for (const [option, values] of Object.entries(outbound))
    if (values?.length)
      warn(
        `${option} has no effect: only connections to virtual addresses go through the proxy, and all others are direct`,
      );
  const closed = transparentClosedPorts(group, service, directlyCheckedPorts(group)).map((label) =>
    JSON.stringify(label),
  );
  if (closed.length > 0)
    warn(
      `transparent_proxy closes these ports to TCP connections from outside, including health checks: ${closed.slice(0, 10).join(', ')}; list those that must stay open in exclude_inbound_ports`,
    );
}
