// SPDX-License-Identifier: MPL-2.0
// Overview.*: summaries of a region, each in a single reply.

import { Attention } from '../objects/attention.ts';
import { AuditEvent } from '../objects/audit.ts';
import { Change } from '../objects/changes.ts';
import { NodeMap } from '../objects/fleet-map.ts';
import { ChangeImpact, changeFields, Impact } from '../objects/impact.ts';
import { JobLaunchTimes, JobOverviewPage } from '../objects/job-overview.ts';
import { DriverOffer, GroupPlacement } from '../objects/placement.ts';
import { betweenServers, here, lists, reads, readsShared, rescues } from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { bool, int, list, opt, ptr, str, struct, uint } from '../schema.ts';
import { GenericRequest, method, queryMeta, queryOptions } from './method.ts';

/**
 * RPC that lists the cluster's current problems that need an operator's attention, limited to what the caller may see.
 * The namespace `*` selects all namespaces. It also works without a leader, and while the audit log's disk is full.
 */
export const Overview_Attention = method(
  'Overview.Attention',
  { ...rescues(readsShared('by_kind', 'list')), place: 'leader-or-here' },
  {
    request: struct('AttentionRequest', {
      /** Limits the report to the issues of one job. */
      JobID: opt(str),
      ...queryOptions,
    }),
    reply: struct('AttentionResponse', { Attention: ptr(Attention), ...queryMeta }),
  },
);

/**
 * RPC that explains whether the scheduler can place one task group of a job, or all if Group is ''. More is the maximum
 * number of additional allocations to test for fit.
 */
export const Job_Placement = method('Job.Placement', reads('read-job', 'list'), {
  request: struct('JobPlacementRequest', { JobID: str, Group: str, More: int, ...queryOptions }),
  reply: struct('JobPlacementResponse', { Groups: list(GroupPlacement), ...queryMeta }),
});

/** RPC that tells job authors, who may not read nodes, which task drivers they can use. */
export const Overview_Drivers = method('Overview.Drivers', reads('read-job', 'list'), {
  request: struct('DriverOffersRequest', { ...queryOptions }),
  reply: struct('DriverOffersResponse', { Drivers: list(DriverOffer), ...queryMeta }),
});

/**
 * Lists jobs with their health. Sort is name, namespace, type, state, changed, priority or allocations. Search matches
 * part of a name, and States filters by state. Parent selects a job's children, or top-level jobs if it is ''.
 */
export const Job_Overview = method('Job.Overview', lists('list-jobs'), {
  request: struct('JobOverviewRequest', {
    Sort: str,
    Search: str,
    States: list(str),
    Parent: str,
    ...queryOptions,
  }),
  reply: struct('JobOverviewResponse', { Page: ptr(JobOverviewPage), ...queryMeta }),
});

/** Returns the launch times of a periodic job, or of all if JobID is ''. From and Until are in Unix seconds. */
export const Job_LaunchTimes = method('Job.LaunchTimes', lists('list-jobs'), {
  request: struct('JobLaunchTimesRequest', { JobID: str, From: int, Until: int, ...queryOptions }),
  reply: struct('JobLaunchTimesResponse', { Jobs: list(JobLaunchTimes), ...queryMeta }),
});

/**
 * RPC that returns the state and utilization of every client node, for the web UI's map of nodes. With the index Since,
 * it returns only later changes, if they are known.
 */
export const Overview_NodeMap = method('Overview.NodeMap', readsShared('node:read', 'list'), {
  request: struct('NodeMapRequest', { Since: uint, ...queryOptions }),
  reply: struct('NodeMapResponse', { Map: ptr(NodeMap), ...queryMeta }),
});

/**
 * RPC that predicts which allocations and services a node drain, a stop or a restart would affect. Action is drain,
 * stop or restart, or drain-waits for only the allocations that hold up a drain.
 * Set one of NodeID, JobID and AllocID.
 */
export const Overview_Impact = method('Overview.Impact', readsShared('by_kind', 'list'), {
  request: struct('ImpactRequest', {
    Action: str,
    NodeID: str,
    JobID: str,
    AllocID: str,
    /** For a drain: leaves out the allocations of system jobs, which keep running. */
    IgnoreSystemJobs: opt(bool),
    ...queryOptions,
  }),
  reply: struct('ImpactResponse', { Impact: ptr(Impact), ...queryMeta }),
});

/** RPC that lists the optional features that are in use, as far as the caller may see their objects. */
export const Overview_Features = method('Overview.Features', readsShared('by_kind', 'list'), {
  request: struct('FeaturesRequest', { ...queryOptions }),
  reply: struct('FeaturesResponse', { Features: list(str), ...queryMeta }),
});

/**
 * RPC that lists the recent change history of one job, or of the whole cluster if JobID is ''. Since is in Unix
 * nanoseconds. Each action is one entry, and those on Compose projects have the kind `app`.
 */
export const Overview_Changes = method('Overview.Changes', readsShared('by_kind', 'list'), {
  request: struct('ChangesRequest', { Since: int, JobID: str, Kind: opt(str), ...queryOptions }),
  reply: struct('ChangesResponse', { Changes: list(Change), ...queryMeta }),
});

/**
 * RPC that returns the recent changes in one server's memory, so that another server can merge them into a
 * list for the region.
 */
export const Overview_ServerCalls = method('Overview.ServerCalls', here(betweenServers), {
  request: GenericRequest,
  reply: struct('ServerCallsResponse', { Calls: list(AuditEvent), ...queryMeta }),
});

/** RPC that previews what deleting or writing an object would remove, leave behind or weaken. */
export const Overview_ChangeImpact = method(
  'Overview.ChangeImpact',
  readsShared(anyOf('management', 'sentinel:write'), 'list'),
  {
    request: struct('ChangeImpactRequest', { ...changeFields, ...queryOptions }),
    reply: struct('ChangeImpactResponse', { Impact: ptr(ChangeImpact), ...queryMeta }),
  },
);
