// SPDX-License-Identifier: MPL-2.0
// Registers where a mesh service accepts mTLS connections: at its sidecar, or for a native service at itself. Pure.

import type { Allocation, Service, ServiceCheckState, ServiceRegistration } from '@serai/api';
import { sidecarLocalPort, sidecarPortLabel } from '#mesh';
import { reachablePort } from '#model';

/** Returns a service's registration, followed by that of its sidecar if it has one. The sidecar has the service's health. */
export function withMeshRegistrations(
  registration: ServiceRegistration,
  service: Service,
  alloc: Allocation,
): ServiceRegistration[] {
  const { ID: ServiceID, ServiceName, Checks, TaggedAddresses: _, ...shared } = registration;
  const mesh = { Service: ServiceName, ServiceID };
  if (service.Connect?.Native && registration.Port > 0)
    return [{ ...registration, Mesh: { ...mesh, Native: true } }];
  const sidecar = service.Connect?.SidecarService;
  const port = alloc.AllocatedResources?.Shared.Ports?.find(
    ({ Label }) => Label === sidecarPortLabel(service),
  );
  if (!sidecar || !port || sidecarLocalPort(service) === '') return [registration];
  const { HostIP, Value } = reachablePort(alloc, port);
  const ofSidecar: ServiceRegistration = {
    ...shared,
    ID: `${ServiceID}-sidecar-proxy`,
    ServiceName: `${ServiceName}-sidecar-proxy`,
    Address: HostIP || registration.Address,
    Port: Value,
    // Traefik relies on a sidecar inheriting the tags of its service.
    Tags: sidecar.Tags?.length ? sidecar.Tags : registration.Tags,
    ...(Object.keys(sidecar.Meta ?? {}).length > 0 && { Meta: sidecar.Meta }),
    ...(Checks && { Checks: Checks.map(sidecarCheck) }),
    Mesh: { ...mesh, Native: false },
  };
  return [registration, ofSidecar];
}

/**
 * Adds the checks that the agent's Consul API attached to a service, such as maintenance mode. A sidecar also gets those
 * of its service, since mesh callers select instances by the sidecar's health.
 */
export function withAttachedChecks(
  registration: ServiceRegistration,
  attached: ReadonlyMap<string, readonly ServiceCheckState[]>,
): ServiceRegistration {
  const { ID, Mesh, Checks } = registration;
  const own = attached.get(ID) ?? [];
  const ofService = Mesh && !Mesh.Native ? (attached.get(Mesh.ServiceID) ?? []) : [];
  // The inherited maintenance check has the same ID as the sidecar's own.
  const inherited = ofService.map(sidecarCheck).filter((check) => !own.some((each) => each.ID === check.ID));
  if (own.length + inherited.length === 0) return registration;
  return { ...registration, Checks: [...(Checks ?? []), ...own, ...inherited] };
}

function sidecarCheck(check: ServiceCheckState): ServiceCheckState {
  return { ...check, ID: `${check.ID}-sidecar-proxy` };
}
