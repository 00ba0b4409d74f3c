// SPDX-License-Identifier: MPL-2.0
// Decides which addresses the ingress may connect to. A job chooses its service's address freely, so it is compared with
// the ports that the scheduler gave the allocation.

import type { Allocation, IngressBackend, IngressRoute, IngressSettings, Job } from '@serai/api';
import { parseIp, unmapIp } from '#base';
import { findTaskGroup } from '#model';

/** Returns the key under which ingress nodes report that they still use a backend. */
export const ingressBackendKey = ({ AllocID, Port }: Pick<IngressBackend, 'AllocID' | 'Port'>): string =>
  `${AllocID}:${Port}`;

/** Returns the path prefix that a route removes from requests, or from those to one backend. `/` removes nothing. */
export const ingressStrippedPrefix = (
  { Path, Policy }: Pick<IngressRoute, 'Path' | 'Policy'>,
  backend?: IngressBackend,
): string => backend?.StripPrefix ?? (Policy.StripPath ? Path : '/');

/** Whether an ingress backend's address is a loopback address, which only its own node can reach. */
export function isLoopbackBackend({ Address }: Pick<IngressBackend, 'Address'>): boolean {
  if (!Address.includes(':')) return Address.startsWith('127.');
  const ip = unmapIp(parseIp(Address) ?? new Uint8Array(4));
  return ip.length === 4 ? ip[0] === 127 : ip.every((byte, i) => byte === Number(i === 15));
}

function isLinkLocalOrUnspecified(ip: Uint8Array): boolean {
  if (ip.every((byte) => byte === 0)) return true;
  return ip.length === 4 ? ip[0] === 169 && ip[1] === 254 : ip[0] === 0xfe && ((ip[1] ?? 0) & 0xc0) === 0x80;
}

type StaticPortSettings = Pick<IngressSettings, 'AllowStaticPorts' | 'TraefikTags'>;

/** Whether a job's static ports may be backends. Traefik connects to them, so its tags allow that, but not for tenants. */
export const allowsStaticIngressPorts = (
  job: Job | null | undefined,
  { AllowStaticPorts, TraefikTags }: StaticPortSettings,
): boolean => AllowStaticPorts || Boolean(TraefikTags && job && !job.ConfinedAs);

/** Returns why the ingress must not connect to a service instance's address, or undefined if it may. */
export function ingressAddressProblem(
  { Address, Port }: Pick<IngressBackend, 'Address' | 'Port'>,
  alloc: Allocation,
  settings: StaticPortSettings,
): string | undefined {
  const ip = parseIp(Address);
  if (!ip || isLinkLocalOrUnspecified(unmapIp(ip))) return 'its address is not a routable IP address';
  const { Shared, Tasks } = alloc.AllocatedResources ?? {};
  const legacy = Object.values(Tasks ?? {}).flatMap(({ Networks }) => Networks ?? []);
  const labels = new Set(
    findTaskGroup(alloc.Job, alloc.TaskGroup)?.Networks?.flatMap(({ ReservedPorts }) =>
      (ReservedPorts ?? []).map(({ Label }) => Label),
    ),
  );
  const mapped = Shared?.Ports?.find(({ HostIP, Value }) => HostIP === Address && Value === Port);
  const inLegacy = (field: 'DynamicPorts' | 'ReservedPorts'): boolean =>
    legacy.some((network) => network.IP === Address && network[field]?.some(({ Value }) => Value === Port));
  const isStatic = mapped ? labels.has(mapped.Label) : inLegacy('ReservedPorts');
  if (isStatic)
    return allowsStaticIngressPorts(alloc.Job, settings)
      ? undefined
      : 'its port is static, which the ingress settings do not allow';
  return mapped || inLegacy('DynamicPorts') ? undefined : 'its address is not a port of its allocation';
}

/**
 * Maximum age in milliseconds of the routes with which an ingress node serves guarded routes and other nodes' backends
 * outside the mesh. After it, the servers may forget the node and give the ports to other namespaces, so requests get 503.
 */
export const maxIngressRouteAgeMs = 72 * 3_600_000;

/** Maximum number of unreachable backends and failing routes that one ingress node reports. Further ones are shown as healthy. */
export const maxUnreachableBackends = 500;

/** Returns the key under which ingress nodes report that they can't connect to a backend. Its TLS options count too. */
export const ingressConnectionKey = ({ AllocID, Address, Port, Protocol, TLS }: IngressBackend): string =>
  [AllocID, Protocol, Address, Port, TLS?.Verify ?? false, TLS?.ServerName, TLS?.RootsPEM.length ?? 0].join(
    ' ',
  );

/** Returns the key under which ingress nodes report, among the connection keys, that a route's requests keep failing. */
export const ingressFailureKey = ({ Namespace, Host, Path }: IngressRoute): string =>
  `route ${Namespace} ${Host}${Path}`;

/** Returns the key under which ingress nodes report, among the connection keys, that a backend returns many errors. */
export const ingressErrorRateKey = (backend: IngressBackend): string =>
  `errors ${ingressBackendKey(backend)}`;
