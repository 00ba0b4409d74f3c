// SPDX-License-Identifier: MPL-2.0
// Reads the mesh services, upstreams and allowed callers of a job. Pure.

import type { ConsulUpstream, Service, TaskGroup } from '@serai/api';
import { type MeshIdentity, parseMeshIdentity } from '../identity.ts';

/** The service metadata key with which a job lists the mesh services that may call it, separated by commas. */
export const meshAllowKey = 'mesh_allow';

/** Returns the services of a group and its tasks that have a `connect` block. */
export function meshServicesOf(group: TaskGroup | undefined): Service[] {
  return [group, ...(group?.Tasks ?? [])]
    .flatMap((owner) => owner?.Services ?? [])
    .filter(({ Connect }) => Connect);
}

/** Returns the `upstreams` blocks of a service's sidecar. */
export const upstreamsOf = (service: Service): readonly ConsulUpstream[] =>
  service.Connect?.SidecarService?.Proxy?.Upstreams ?? [];

/** Returns the mesh service that an upstream of a job in the given namespace calls. */
export const upstreamIdentity = (upstream: ConsulUpstream, namespace: string): MeshIdentity => ({
  namespace: upstream.DestinationNamespace || namespace,
  name: upstream.DestinationName,
});

/** Returns the label of the port on which a service's sidecar accepts mesh connections. */
export const sidecarPortLabel = (service: Service): string =>
  service.Connect?.SidecarService?.Port || `connect-proxy-${service.Name}`;

/** Parses the callers that a mesh service allows in its metadata. @throws AppError `invalid` */
export function allowedCallers(service: Service, namespace: string): MeshIdentity[] {
  const entries = (service.Meta?.[meshAllowKey] ?? '').split(/[\s,]+/).filter((entry) => entry !== '');
  return entries.map((entry) => parseMeshIdentity(entry, namespace, { wildcards: true }));
}

/**
 * The identity with which the built-in ingress calls services in the mesh. Its namespace is not a valid namespace name,
 * so no job can impersonate it.
 */
export const ingressMeshIdentity: MeshIdentity = { namespace: '_serai', name: 'ingress' };
