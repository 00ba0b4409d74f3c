// SPDX-License-Identifier: MPL-2.0
// Resolves an allocation's `connect` blocks to the listeners that the node's proxy serves for it. Pure.

import { isIPv6 } from 'node:net';
import {
  type AllocatedPortMapping,
  type Allocation,
  allocAddressKeyword,
  type ConsulUpstream,
  type Service,
  type TaskGroup,
} from '@serai/api';
import { AppError, escapeRequestPath } from '#base';
import { meshKey } from '../identity.ts';
import { sidecarPortLabel, upstreamIdentity, upstreamsOf } from './services.ts';
import {
  groupNetworkPorts,
  transparentOpenPorts,
  transparentOutboundPort,
  transparentProxyOf,
} from './transparent.ts';

/**
 * An address and port in an allocation's network namespace, on which the service mesh proxy listens or to which it
 * forwards.
 */
export interface MeshAddress {
  readonly address: string;
  readonly port: number;
}

/**
 * The inbound, upstream and exposed-path listeners that the node's mesh proxy serves for one service's
 * `sidecar_service` block, with every port resolved. Identities are `namespace/name`.
 */
export interface SidecarPlan {
  readonly identity: string;
  /** Absent for a service without a port, which only calls others. */
  readonly inbound?: { readonly listen: MeshAddress; readonly local: MeshAddress };
  readonly upstreams: readonly {
    readonly destination: string;
    readonly listen: MeshAddress;
    /** The port that tasks connect to at the listener's address, if the firewall redirects it to the listener. */
    readonly redirectedPort?: number;
  }[];
  /** Present with `transparent_proxy`. */
  readonly transparent?: {
    readonly listen: MeshAddress;
    /** The destinations of all `upstreams` blocks, which it reaches besides the services of its own namespace. */
    readonly destinations: readonly string[];
    readonly excludedUids: readonly number[];
    /** The ports in the allocation's network that accept connections from outside. */
    readonly openPorts: readonly number[];
  };
  readonly exposed: readonly (Pick<ExposedPath, 'path' | 'http2'> & {
    readonly listen: MeshAddress;
    readonly local: MeshAddress;
  })[];
}

/** An HTTP path of a mesh service that is served without mTLS. Ports are labels or numbers. */
export interface ExposedPath {
  readonly path: string;
  readonly http2: boolean;
  readonly listenerPort: string;
  readonly localPort: string;
}

/** Returns the label or number of the port to which a service's sidecar forwards, or '' if it has none. */
export function sidecarLocalPort(service: Service): string {
  const port = service.Connect?.SidecarService?.Proxy?.LocalServicePort ?? 0;
  return port > 0 ? String(port) : service.PortLabel;
}

/**
 * Whether an exposed path of a mesh service forwards to its own listener's port. Jobs written for Envoy publish that
 * proxy's metrics this way.
 */
export function isEnvoyMetricsPath({ listenerPort, localPort }: ExposedPath, group: TaskGroup): boolean {
  return groupNetworkPorts(group).some(
    ({ Label, To, Value }) => Label === listenerPort && String(To > 0 ? To : Value) === localPort,
  );
}

/** Returns the paths that a mesh service exposes, through `expose` blocks and through its checks. */
export function exposedPathsOf(service: Service): ExposedPath[] {
  const ofChecks = (service.Checks ?? [])
    .filter(({ Expose }) => Expose)
    .map(({ Type, Path, PortLabel }) => ({
      path:
        Type === 'grpc'
          ? '/grpc.health.v1.Health/Check'
          : escapeRequestPath(Path).replace(/\?.*/s, '').replace(/^\/?/, '/'),
      http2: Type === 'grpc',
      listenerPort: PortLabel,
      localPort: sidecarLocalPort(service),
    }));
  // Nomad copies exposed checks into `expose`, so an imported job has both.
  const ofBlocks = (service.Connect?.SidecarService?.Proxy?.Expose?.Paths ?? [])
    .filter(
      ({ ListenerPort, Path }) =>
        !service.Checks?.some(
          (check) => check.Expose && check.PortLabel === ListenerPort && check.Path === Path,
        ),
    )
    .map(({ Path, Protocol, ListenerPort, LocalPathPort }) => ({
      path: Path,
      http2: Protocol === 'http2',
      listenerPort: ListenerPort,
      localPort: String(LocalPathPort),
    }));
  return [...ofChecks, ...ofBlocks];
}

function localServiceAddress(service: Service, ownAddress: string): string {
  const address = service.Connect?.SidecarService?.Proxy?.LocalServiceAddress || '127.0.0.1';
  if (address !== allocAddressKeyword) return address;
  if (ownAddress !== '') return ownAddress;
  throw new AppError('invalid', `local_service_address "${address}" needs a network with an address`);
}

/** The first port of redirected upstream listeners, which is above Linux's ephemeral ports. */
const firstRedirectPort = 61_000;

/**
 * Returns where the proxy listens for an upstream, which is one of `all` in its group. A listener on any address would
 * keep tasks from listening on that port on all addresses, so one on a loopback address of its own uses another port.
 */
function upstreamListener(
  upstream: ConsulUpstream,
  all: readonly ConsulUpstream[],
): Omit<SidecarPlan['upstreams'][number], 'destination'> {
  const address = upstream.LocalBindAddress || '127.0.0.1';
  const port = upstream.LocalBindPort;
  if (port === 0 || address === '127.0.0.1' || !address.startsWith('127.'))
    return { listen: { address, port } };
  return { listen: { address, port: firstRedirectPort + all.indexOf(upstream) }, redirectedPort: port };
}

/** Returns the sidecars of an allocation. @throws AppError `invalid` if it lacks one of their ports or addresses */
export function planSidecars(alloc: Allocation, group: TaskGroup, ownAddress = ''): SidecarPlan[] {
  const allUpstreams = (group.Services ?? []).flatMap(upstreamsOf);
  return (group.Services ?? [])
    .filter(({ Connect }) => Connect?.SidecarService)
    .map((service) => {
      const address = localServiceAddress(service, ownAddress);
      const local = (port: string): MeshAddress => ({
        address,
        port: /^\d+$/.test(port) ? Number(port) : insidePort(allocatedPort(alloc, port)),
      });
      const listen = (label: string): MeshAddress => {
        const port = allocatedPort(alloc, label);
        return { address: isIPv6(port.HostIP) ? '::' : '0.0.0.0', port: insidePort(port) };
      };
      const localPort = sidecarLocalPort(service);
      const transparent = transparentProxyOf(service);
      const upstreams = upstreamsOf(service).map((upstream) => ({
        destination: meshKey(upstreamIdentity(upstream, alloc.Namespace)),
        ...upstreamListener(upstream, allUpstreams),
      }));
      return {
        identity: meshKey({ namespace: alloc.Namespace, name: service.Name }),
        ...(localPort !== '' && {
          inbound: { listen: listen(sidecarPortLabel(service)), local: local(localPort) },
        }),
        upstreams: upstreams.filter((upstream) => upstream.listen.port > 0),
        ...(transparent && {
          transparent: {
            listen: { address: '0.0.0.0', port: transparentOutboundPort(transparent) },
            destinations: upstreams.map(({ destination }) => destination),
            excludedUids: (transparent.ExcludeUIDs ?? []).map(Number),
            openPorts: transparentOpenPorts(group, service).map((port) => local(port).port),
          },
        }),
        exposed: exposedPathsOf(service)
          .filter((path) => !isEnvoyMetricsPath(path, group))
          .map(({ path, http2, listenerPort, localPort: port }) => ({
            path,
            http2,
            listen: listen(listenerPort),
            local: local(port),
          })),
      };
    });
}

const insidePort = ({ To, Value }: AllocatedPortMapping): number => (To > 0 ? To : Value);

function allocatedPort(alloc: Allocation, label: string): AllocatedPortMapping {
  const port = alloc.AllocatedResources?.Shared.Ports?.find(({ Label }) => Label === label);
  if (port) return port;
  throw new AppError(
    'invalid',
    `the allocation has no port ${JSON.stringify(label)} for the service mesh: submit the job again`,
  );
}

/**
 * Returns a group's upstreams by the name in their `NOMAD_UPSTREAM_*` variables: the destination's name, and that name after
 * its `destination_namespace`, each as written and with `_` for `-`. If several share a name, the first one gets the variables.
 */
export function upstreamsByVariable(group: TaskGroup, namespace: string): Map<string, ConsulUpstream[]> {
  const upstreams = (group.Services ?? [])
    .flatMap(upstreamsOf)
    .filter(({ LocalBindPort }) => LocalBindPort > 0);
  const isForeign = (upstream: ConsulUpstream): boolean =>
    upstreamIdentity(upstream, namespace).namespace !== namespace;
  // The job's own namespace has precedence, and then the last block, as in Nomad.
  const ranked = upstreams.toReversed().sort((a, b) => Number(isForeign(a)) - Number(isForeign(b)));
  const found = new Map<string, ConsulUpstream[]>();
  for (const upstream of ranked) {
    const { DestinationName: name, DestinationNamespace: prefix } = upstream;
    const names = prefix === '' ? [name] : [name, `${prefix}_${name}`];
    for (const each of new Set(names.flatMap((text) => [text, text.replaceAll('-', '_')])))
      found.set(each, [...(found.get(each) ?? []), upstream]);
  }
  return found;
}

/** Returns the `NOMAD_UPSTREAM_*` variables of the tasks of a group in the given namespace. */
export function upstreamEnv(group: TaskGroup, namespace: string): Record<string, string> {
  const env: Record<string, string> = {};
  for (const [name, [upstream]] of upstreamsByVariable(group, namespace)) {
    if (!upstream) continue;
    const { LocalBindAddress, LocalBindPort } = upstream;
    const ip = ['', '0.0.0.0', '::'].includes(LocalBindAddress) ? '127.0.0.1' : LocalBindAddress;
    env[`NOMAD_UPSTREAM_IP_${name}`] = ip;
    env[`NOMAD_UPSTREAM_PORT_${name}`] = String(LocalBindPort);
    env[`NOMAD_UPSTREAM_ADDR_${name}`] = `${isIPv6(ip) ? `[${ip}]` : ip}:${LocalBindPort}`;
  }
  return env;
}
