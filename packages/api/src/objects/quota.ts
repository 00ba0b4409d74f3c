// SPDX-License-Identifier: MPL-2.0
// Quotas: per-region limits on the combined resources of the namespaces that use them.

import { any, bytes, int, list, map, opt, ptr, type Static, str, struct, uint } from '../schema.ts';
import { Resources } from './job.ts';

/** The storage that a quota limits, in MiB. `ImagesMB`, for pushed images, is Serai's own. */
export const QuotaStorage = struct('QuotaStorageResources', {
  VariablesMB: int,
  HostVolumesMB: int,
  ImagesMB: opt(int),
});
export interface QuotaStorage extends Static<typeof QuotaStorage> {}

/** The resources that a quota limits. */
export const QuotaResources = struct('Resources', {
  ...Resources.fields,
  Storage: opt(ptr(QuotaStorage)),
  NodePools: opt(list(any)),
});

/** The resource limits of a quota in one region. */
export const QuotaLimit = struct('QuotaLimit', {
  Region: str,
  /** CPU in MHz, Cores, MemoryMB, MemoryMaxMB and Storage; 0: no limit, below 0: nothing. NodePools has no effect. */
  RegionLimit: ptr(QuotaResources),
  VariablesLimit: opt(ptr(int)),
  /** Serai extension: the maximum number of concurrent allocations. 0 is unlimited, and a negative value allows none. */
  CountLimit: opt(int),
  /** Identifies the limit in `QuotaUsage.Used`. */
  Hash: bytes,
});
export interface QuotaLimit extends Static<typeof QuotaLimit> {}

/** A quota, which limits the combined resources of the namespaces that use it. */
export const QuotaSpec = struct('QuotaSpec', {
  Name: str,
  Description: str,
  Limits: list(QuotaLimit),
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface QuotaSpec extends Static<typeof QuotaSpec> {}

/** A quota's usage in the responding region. Used is keyed by the hash of the limit. */
export const QuotaUsage = struct('QuotaUsage', {
  Name: str,
  Used: map(ptr(QuotaLimit)),
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface QuotaUsage extends Static<typeof QuotaUsage> {}
