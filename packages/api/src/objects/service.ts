// SPDX-License-Identifier: MPL-2.0
// Services that clients have registered, and the results of their checks.

import { bool, int, list, map, opt, ptr, type Static, str, struct, time, uint } from '../schema.ts';

/** The state of one check of a service instance, as the catalog shows it. Not in Nomad. */
export const ServiceCheckState = struct('ServiceCheckState', {
  ID: str,
  Name: str,
  Type: str,
  /** `passing`, `warning` or `critical`. */
  Status: str,
  Output: str,
  /** When the check got this status. Absent in older rows. */
  Since: opt(time),
  /** Set until the check has its first result. Its status is then `critical`. */
  Pending: opt(bool),
  /** Set with `Pending` while a container is starting by Docker's rules. An earlier result no longer holds then. */
  Starting: opt(bool),
  /** In a task's state, a digest of the settings of the container's check that gave this verdict. */
  SettingsDigest: opt(str),
  /** In a task's state, whether the container was healthy before it was ever unhealthy. Absent until it has passed. */
  InTime: opt(ptr(bool)),
  /** Set for a check with `on_update = "ignore"`, which decides about traffic but not about its job's health. */
  Readiness: opt(bool),
  /** Set with `Readiness` if the service names a role: the instance has it while this check passes. */
  Role: opt(str),
});
export interface ServiceCheckState extends Static<typeof ServiceCheckState> {}

/** One registered instance of a service: the address and port at which an allocation provides it. */
export const ServiceRegistration = struct('ServiceRegistration', {
  /** `_nomad-task-<alloc>-<task, or group-<group>>-<service>-<port>` */
  ID: str,
  ServiceName: str,
  Namespace: str,
  NodeID: str,
  Datacenter: str,
  JobID: str,
  AllocID: str,
  Tags: list(str),
  Address: str,
  Port: int,
  /** Serai extension: the service's `meta`, or a canary's `canary_meta`. Absent if it is empty. */
  Meta: opt(map(str)),
  /** Serai extension: the weights of DNS SRV records. Absent if the job sets none. */
  Weights: opt(struct('RegistrationWeights', { Passing: int, Warning: int })),
  /** Serai extension: the service's `tagged_addresses`. Absent if there are none. */
  TaggedAddresses: opt(map(struct('RegistrationAddress', { Address: str, Port: int }))),
  /** Serai extension: `consul` for a service of that provider. Absent for the provider `nomad`. */
  Provider: opt(str),
  /** Serai extension: set when a client sends the registration, and in responses to `?health` or `?passing`. */
  Checks: opt(list(ServiceCheckState)),
  /** Serai extension: `passing`, `warning`, `critical` or `maintenance`. Only in responses to `?health` or `?passing`. */
  Status: opt(str),
  /** Serai extension: set while a published instance restarts but stays registered. The ingress sends it no requests. */
  Draining: opt(bool),
  /** Serai extension: set where the mesh service `Service` accepts mTLS connections, at its sidecar or natively. */
  Mesh: opt(struct('RegistrationMesh', { Service: str, ServiceID: str, Native: bool })),
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface ServiceRegistration extends Static<typeof ServiceRegistration> {}

/** A service in a listing: its name, and the union of its instances' tags. */
export const ServiceRegistrationStub = struct('ServiceRegistrationStub', {
  ServiceName: str,
  Tags: list(str),
  /** Serai extension: the providers of its instances. This and the counts are only in responses to `?health`. */
  Providers: opt(list(str)),
  Instances: opt(int),
  /** The number of instances whose checks all pass. */
  Passing: opt(int),
});
/** A service in a listing: its name, and the union of its instances' tags. */
export interface ServiceRegistrationStub extends Static<typeof ServiceRegistrationStub> {}

/** The services that are registered in one namespace. */
export const ServiceRegistrationListStub = struct('ServiceRegistrationListStub', {
  Namespace: str,
  Services: list(ServiceRegistrationStub),
});
export interface ServiceRegistrationListStub extends Static<typeof ServiceRegistrationListStub> {}

/**
 * The latest result of a health check. Status is success, failure or pending. Mode is healthiness (deployments wait for
 * it) or readiness (`on_update = "ignore"`). Timestamp is in Unix seconds.
 */
export const CheckQueryResult = struct('CheckQueryResult', {
  ID: str,
  Mode: str,
  Status: str,
  /** Set for an HTTP check. */
  StatusCode: opt(int),
  Output: str,
  Timestamp: int,
  /** The allocation's name. */
  Group: str,
  /** Set for a task-level service. */
  Task: opt(str),
  Service: str,
  Check: str,
});
export interface CheckQueryResult extends Static<typeof CheckQueryResult> {}

/** The latest results of an allocation's health checks, by check ID. */
export const CheckQueryResults = map(CheckQueryResult);
