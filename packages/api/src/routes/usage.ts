// SPDX-License-Identifier: MPL-2.0
// Routes for the recorded CPU usage, memory usage and restarts of allocations, jobs and nodes.

import { UsageHistory, UsageRanking } from '../objects/usage.ts';
import { Usage_Allocation, Usage_Job, Usage_Node, Usage_TopNodes, Usage_TopWorkloads } from '../rpc/usage.ts';
import { textOr, wholeOr } from './query.ts';
import { json, noBody, read, route } from './route.ts';

const reading = {
  methods: read,
  request: noBody,
  blocking: false,
  paginated: false,
  security: { callers: 'user', bodyLimitBytes: 0, rate: 'read', audit: 'read' },
} as const;
/** For requests that reach many nodes. */
const security = { ...reading.security, rate: 'expensive' } as const;
const history = { ...reading, query: { range: textOr('hour') }, response: json(UsageHistory) } as const;
const ranking = {
  ...reading,
  query: { sort: textOr('memory'), limit: wholeOr(50) },
  response: json(UsageRanking),
  security,
} as const;

/** HTTP route declarations for usage histories and for lists sorted by usage. All are Serai extensions. */
export const usageRoutes = {
  allocation: route({
    ...history,
    name: 'usage.allocation',
    by: Usage_Allocation,
    path: '/v1/usage/allocation/:id',
  }),
  job: route({ ...history, name: 'usage.job', by: Usage_Job, path: '/v1/usage/job/:id', security }),
  node: route({ ...history, name: 'usage.node', by: Usage_Node, path: '/v1/usage/node/:id' }),
  jobs: route({ ...ranking, name: 'usage.jobs', by: Usage_TopWorkloads, path: '/v1/usage/jobs' }),
  allocations: route({
    ...ranking,
    name: 'usage.allocations',
    by: Usage_TopWorkloads,
    path: '/v1/usage/allocations',
  }),
  nodes: route({ ...ranking, name: 'usage.nodes', by: Usage_TopNodes, path: '/v1/usage/nodes' }),
} as const;
