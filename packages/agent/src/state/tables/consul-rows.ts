// SPDX-License-Identifier: MPL-2.0
// Rows of the catalog, the KV store and related tables. An object that the API returns unchanged is stored whole.

import type { CatalogNode, CatalogService, ServiceCheckState, UserEvent } from '@serai/api';

/** The stored row of a catalog node. */
export interface CatalogNodeRow {
  readonly Node: CatalogNode;
  /** Whether it mirrors one of the region's own nodes or servers. */
  readonly Own: boolean;
}

/** The stored row of a service instance in the catalog. */
export interface CatalogServiceRow {
  /** name of the node */
  readonly Node: string;
  readonly Service: CatalogService;
  /** Whether it mirrors a job's service or a server of this region. */
  readonly Own: boolean;
}

/** The check results of a job's service, as reported by its client. */
export interface ServiceChecksRow {
  /** of the registration */
  readonly ID: string;
  readonly Checks: readonly ServiceCheckState[];
  /** When its checks last took it out of traffic, in Unix milliseconds. */
  readonly ServedUntilMs?: number;
  /** When it last went from serving to failing, oldest first. */
  readonly FailuresMs?: readonly number[];
  /** When it last went from standby to being the primary. */
  readonly PromotedMs?: number;
}

/**
 * The stored modify index of a Consul catalog service, for blocking queries: that of the last change to any of its
 * instances, their checks or their nodes.
 */
export interface ServiceIndexRow {
  /** in small letters; '' : when the last instance of any service went */
  readonly Name: string;
  readonly ModifyIndex: number;
  /** The namespaces that use the name, in order of first registration. Absent in older rows. */
  readonly Claims?: readonly ServiceNameClaim[];
}

/**
 * The record that a Nomad namespace uses a service name in the built-in Consul catalog. It remains after the service's
 * instances are gone.
 */
export interface ServiceNameClaim {
  /** '' for services that are registered outside jobs. */
  readonly Namespace: string;
  /** The job that last registered an instance, or ''. */
  readonly JobID: string;
  /** Since when a service outside jobs has had no instance, in Unix milliseconds. */
  readonly IdleSinceMs?: number;
}

/**
 * The marker that a deleted Consul KV key leaves. It wakes blocking queries on the key's prefixes and enforces the lock
 * delay.
 */
export interface KvTombstoneRow {
  readonly Key: string;
  /** everything below it was deleted */
  readonly Tree: boolean;
  /** 0: it is there */
  readonly DeletedIndex: number;
  /** The time before which the key's lock can't be acquired, in Unix milliseconds. */
  readonly DelayUntil: number;
  /** of the trace; Unix milliseconds */
  readonly Time: number;
}

/** The stored row of a Consul user event. */
export interface UserEventRow {
  readonly Event: UserEvent;
  readonly CreateIndex: number;
}
