// SPDX-License-Identifier: MPL-2.0
// Overview routes, each of which summarizes one aspect of the region in a single response.

import { Attention } from '../objects/attention.ts';
import { Change } from '../objects/changes.ts';
import { NodeMap } from '../objects/fleet-map.ts';
import { ChangeImpact, Impact, ProposedChange } from '../objects/impact.ts';
import { JobLaunchTimes, JobOverviewPage } from '../objects/job-overview.ts';
import { LogSearchResult } from '../objects/log-search.ts';
import { DriverOffer, GroupPlacement } from '../objects/placement.ts';
import { allOf, anyOf } from '../permissions/requirement.ts';
import { FileSystem_Logs } from '../rpc/file-system.ts';
import { Logs_Search } from '../rpc/log-search.ts';
import {
  Job_LaunchTimes,
  Job_Overview,
  Job_Placement,
  Overview_Attention,
  Overview_ChangeImpact,
  Overview_Changes,
  Overview_Drivers,
  Overview_Features,
  Overview_Impact,
  Overview_NodeMap,
} from '../rpc/overview.ts';
import { list, str } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found } from './forward.ts';
import { flag, flagOn, text, textOr, texts, time, whole, wholeOr } from './query.ts';
import { body, json, streamResponse, write } from './route.ts';

/** HTTP route declarations for cluster overviews, such as the issues that need attention. */
export const overviewRoutes = routeGroup('overview', {
  /** Serai extension: lists problems that need an operator's attention, most severe first. `per_page` raises the limit of 100. */
  attention: forward({
    by: Overview_Attention,
    path: '/v1/operator/attention',
    query: { job: text },
    response: json(Attention),
    blocking: true,
    // Operators want the whole region, so default to all namespaces.
    args: ({ namespace, query }) => ({ Namespace: namespace || '*', ...(query.job && { JobID: query.job }) }),
    result: (reply) => found(reply.Attention, 'attention report not found'),
  }),
  /** Serai extension: explains why allocations are not placed, and whether there is capacity for `more`. */
  placement: forward({
    by: Job_Placement,
    path: '/v1/job/:id/placement',
    query: { group: text, more: wholeOr(0) },
    response: json(list(GroupPlacement)),
    security: { rate: 'expensive' },
    args: ({ params, query }) => ({ JobID: params.id, Group: query.group ?? '', More: query.more }),
    result: (reply) => reply.Groups ?? [],
  }),
  /** Serai extension: lists the task drivers of ready nodes, and whether they come with the cluster network. */
  drivers: forward({
    by: Overview_Drivers,
    path: '/v1/jobs/drivers',
    response: json(list(DriverOffer)),
    result: (reply) => reply.Drivers ?? [],
  }),
  /** Serai extension: lists the optional features that are in use, such as `sentinel`, as far as the token can see. */
  features: forward({
    by: Overview_Features,
    path: '/v1/operator/features',
    response: json(list(str)),
    result: (reply) => reply.Features ?? [],
  }),
  /** Serai extension: lists jobs with their health, sorted and filtered. */
  jobs: forward({
    by: Job_Overview,
    path: '/v1/jobs/overview',
    query: { sort: text, search: text, state: texts, parent: text },
    response: json(JobOverviewPage),
    blocking: true,
    paginated: true,
    args: ({ query }) => ({
      Sort: query.sort ?? '',
      Search: query.search ?? '',
      States: query.state ?? [],
      Parent: query.parent ?? '',
    }),
    result: (reply) => found(reply.Page, 'job overview not found'),
  }),
  /** Serai extension: lists the launch times of periodic jobs between two Unix times in seconds. */
  launchTimes: forward({
    by: Job_LaunchTimes,
    path: '/v1/jobs/launches',
    query: { job: text, from: whole, until: whole },
    response: json(list(JobLaunchTimes)),
    blocking: true,
    args: ({ query }) => ({ JobID: query.job ?? '', From: query.from ?? 0, Until: query.until ?? 0 }),
    result: (reply) => reply.Jobs ?? [],
  }),
  /** Serai extension: lists all nodes in columnar form, or with `since`, those that changed after that index. */
  nodeMap: forward({
    by: Overview_NodeMap,
    path: '/v1/nodes/map',
    query: { since: wholeOr(0) },
    response: json(NodeMap),
    blocking: true,
    args: ({ query }) => ({ Since: query.since }),
    result: (reply) => found(reply.Map, 'node map not found'),
  }),
  /** Serai extension: reports what a drain, stop or restart would affect. */
  impact: forward({
    by: Overview_Impact,
    path: '/v1/operator/impact',
    query: { action: textOr('stop'), node: text, job: text, alloc: text, ignore_system: flag },
    response: json(Impact),
    security: { rate: 'expensive' },
    args: ({ query }) => ({
      Action: query.action,
      NodeID: query.node ?? '',
      JobID: query.job ?? '',
      AllocID: query.alloc ?? '',
      ...(query.ignore_system && { IgnoreSystemJobs: true }),
    }),
    result: (reply) => found(reply.Impact, 'impact report not found'),
  }),
  /** Serai extension: previews what deleting or writing an object would remove, leave behind or weaken. */
  changeImpact: forward({
    by: Overview_ChangeImpact,
    methods: write,
    path: '/v1/operator/impact/change',
    request: body(ProposedChange),
    response: json(ChangeImpact),
    security: { bodyLimitBytes: 2 * 1024 * 1024 },
    args: ({ body }) => body,
    result: (reply) => found(reply.Impact, 'impact report not found'),
  }),
  /** Serai extension: lists who changed what, newest first. `since` is in Unix nanoseconds. Each action is one entry. */
  changes: forward({
    by: Overview_Changes,
    path: '/v1/operator/changes',
    query: { since: time, job: text, kind: text },
    paginated: true,
    response: json(list(Change)),
    security: { rate: 'expensive' },
    args: ({ query, namespace }) => ({
      Namespace: namespace || '*',
      Since: query.since ?? 0,
      ...(query.kind && { Kind: query.kind }),
      JobID: query.job ?? '',
    }),
    result: (reply) => reply.Changes ?? [],
  }),
  /** Serai extension: searches a job's task logs on all nodes, including those of garbage-collected allocations. */
  searchLogs: route({
    name: 'overview.log-search',
    by: Logs_Search,
    path: '/v1/job/:id/log-search',
    query: {
      text,
      since: text,
      until: text,
      cursor: text,
      group: text,
      task: text,
      type: text,
      /** Prefixes of the IDs of the only allocations that are searched, and of those that are not. */
      alloc: texts,
      except: texts,
      limit: wholeOr(1_000),
    },
    response: json(LogSearchResult),
    security: { rate: 'expensive' },
  }),
  /** Serai extension: streams the output of all allocations of a job as JSON lines. */
  logs: route({
    name: 'overview.job-logs',
    by: FileSystem_Logs,
    needs: allOf('read-job', anyOf('read-logs', 'read-fs')),
    path: '/v1/job/:id/logs',
    query: {
      group: text,
      task: text,
      type: text,
      alloc: texts,
      /** Adds to `alloc` the allocations that were created after this index. */
      after: whole,
      follow: flag,
      /** Selects several tasks, if `task` is empty. */
      tasks: texts,
      /** Adds the last run of each scheduled service of a Compose project, and with `follow` the later ones. */
      scheduled: flag,
      bytes: wholeOr(20_000),
      /** Number of lines from the end of each task's output. */
      tail: whole,
      since: text,
      until: text,
      ended: flagOn,
    },
    response: streamResponse,
  }),
});
