// SPDX-License-Identifier: MPL-2.0
// Services that clients have registered, and the results of their checks.

import { int, list, map, opt, type Static, str, struct, uint } from '../schema.ts';

/** The state of one check of a service instance, as the catalog shows it. Not in Nomad. */
export const ServiceCheckState = struct('ServiceCheckState', {
  ID: str,
  Name: str,
  Type: str,
  /** `passing`, `warning` or `critical`. */
  Status: str,
  Output: str,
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
  /** Serai extension: `consul` for a catalog-only service. Absent if Nomad's service API lists it too. */
  Provider: opt(str),
  /** Serai extension: only set when a client sends the registration to the servers. */
  Checks: opt(list(ServiceCheckState)),
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface ServiceRegistration extends Static<typeof ServiceRegistration> {}

/** A service in a listing: its name, and the union of its instances' tags. */
export const ServiceRegistrationStub = struct('ServiceRegistrationStub', {
  ServiceName: str,
  Tags: list(str),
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
