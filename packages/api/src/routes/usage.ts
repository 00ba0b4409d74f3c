// SPDX-License-Identifier: MPL-2.0
// Routes for the recorded CPU usage, memory usage and restarts of allocations, jobs and nodes.

import { UsageHistory, UsageRanking } from '../objects/usage.ts';
import { Usage_Allocation, Usage_Job, Usage_Node, Usage_TopNodes, Usage_TopWorkloads } from '../rpc/usage.ts';
import { routeGroup } from './declare.ts';
import { forward } from './forward.ts';
import { flag, textOr, wholeOr } from './query.ts';
import { json } from './route.ts';

/** For requests that reach many nodes. */
const security = { rate: 'expensive' } as const;
const history = { query: { range: textOr('hour') }, response: json(UsageHistory) } as const;
const ranking = {
  security,
  query: { sort: textOr('memory'), limit: wholeOr(50) },
  response: json(UsageRanking),
} as const;

/** HTTP route declarations for usage histories and for lists sorted by usage. All are Serai extensions. */
export const usageRoutes = routeGroup('usage', {
  allocation: forward({
    ...history,
    by: Usage_Allocation,
    path: '/v1/usage/allocation/:id',
    args: ({ params, query }) => ({ ID: params.id, Range: query.range, Groups: false, ViaNodeID: '' }),
    result: (reply) => reply.History,
    meta: 'none',
  }),
  job: forward({
    ...history,
    by: Usage_Job,
    path: '/v1/usage/job/:id',
    query: { ...history.query, groups: flag },
    security,
    args: ({ params, query }) => ({ ID: params.id, Range: query.range, Groups: query.groups, ViaNodeID: '' }),
    result: (reply) => reply.History,
    meta: 'none',
  }),
  node: forward({
    ...history,
    by: Usage_Node,
    path: '/v1/usage/node/:id',
    args: ({ params, query }) => ({ ID: params.id, Range: query.range, Groups: false, ViaNodeID: '' }),
    result: (reply) => reply.History,
    meta: 'none',
  }),
  jobs: forward({
    ...ranking,
    by: Usage_TopWorkloads,
    path: '/v1/usage/jobs',
    args: ({ query }) => ({ By: 'job', Sort: query.sort, Limit: query.limit, ViaNodeID: '' }),
    result: (reply) => reply.Ranking,
    meta: 'none',
  }),
  allocations: forward({
    ...ranking,
    by: Usage_TopWorkloads,
    path: '/v1/usage/allocations',
    args: ({ query }) => ({ By: 'allocation', Sort: query.sort, Limit: query.limit, ViaNodeID: '' }),
    result: (reply) => reply.Ranking,
    meta: 'none',
  }),
  nodes: forward({
    ...ranking,
    by: Usage_TopNodes,
    path: '/v1/usage/nodes',
    args: ({ query }) => ({ By: 'node', Sort: query.sort, Limit: query.limit, ViaNodeID: '' }),
    result: (reply) => reply.Ranking,
    meta: 'none',
  }),
});
