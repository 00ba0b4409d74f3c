// SPDX-License-Identifier: MPL-2.0
// Service, check and service registration factories for tests.

import { type Allocation, make, Service, ServiceCheck, ServiceRegistration } from '@serai/api';

const second = 1_000_000_000;

/** Returns a registration of service `api` for the allocation's group, at 127.0.0.1:8080. */
export function mockRegistration(
  alloc: Allocation,
  overrides: Partial<ServiceRegistration> = {},
): ServiceRegistration {
  const name = overrides.ServiceName ?? 'api';
  return make(ServiceRegistration, {
    ID: `_nomad-task-${alloc.ID}-group-${alloc.TaskGroup}-${name}-http`,
    ServiceName: name,
    Namespace: alloc.Namespace,
    NodeID: alloc.NodeID,
    Datacenter: 'dc1',
    JobID: alloc.JobID,
    AllocID: alloc.ID,
    Tags: ['a'],
    Address: '127.0.0.1',
    Port: 8080,
    ...overrides,
  });
}

/** Returns a canonical `service` block named `api`, with provider nomad and port label `http`. */
export function mockService(overrides: Partial<Service> = {}): Service {
  return make(Service, {
    Name: 'api',
    PortLabel: 'http',
    AddressMode: 'auto',
    Provider: 'nomad',
    Namespace: 'default',
    OnUpdate: 'require_healthy',
    Tags: ['a'],
    ...overrides,
  });
}

/** Returns an HTTP health check of `/` that runs every ten seconds. */
export function mockCheck(overrides: Partial<ServiceCheck> = {}): ServiceCheck {
  return make(ServiceCheck, {
    Name: 'alive',
    Type: 'http',
    Path: '/',
    Interval: 10 * second,
    Timeout: 2 * second,
    OnUpdate: 'require_healthy',
    ...overrides,
  });
}
