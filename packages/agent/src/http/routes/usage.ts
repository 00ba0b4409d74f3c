// SPDX-License-Identifier: MPL-2.0
// Usage histories, and lists sorted by usage.

import {
  type routes,
  Usage_Allocation,
  Usage_Job,
  Usage_Node,
  Usage_TopNodes,
  Usage_TopWorkloads,
} from '@serai/api';
import type { HandlersOf } from '../request/call.ts';
import { json } from '../response/outcome.ts';

type Handlers = HandlersOf<typeof routes.usage>;

const history =
  (method: typeof Usage_Allocation | typeof Usage_Job | typeof Usage_Node) =>
  async (call: Parameters<Handlers['allocation' | 'job' | 'node']>[0]) => {
    const args = { ...call.read(), ID: call.params.id, Range: call.query.range, ViaNodeID: '' };
    return json((await call.services.rpc.call(method, args, call)).History);
  };

const ranking =
  (method: typeof Usage_TopWorkloads | typeof Usage_TopNodes, By: string) =>
  async (call: Parameters<Handlers['allocations' | 'jobs' | 'nodes']>[0]) => {
    const args = { ...call.read(), By, Sort: call.query.sort, Limit: call.query.limit, ViaNodeID: '' };
    return json((await call.services.rpc.call(method, args, call)).Ranking);
  };

/** HTTP handlers for the usage history of allocations, jobs and nodes, and for lists sorted by usage. */
export const usageHandlers: Handlers = {
  allocation: history(Usage_Allocation),
  job: history(Usage_Job),
  node: history(Usage_Node),
  jobs: ranking(Usage_TopWorkloads, 'job'),
  allocations: ranking(Usage_TopWorkloads, 'allocation'),
  nodes: ranking(Usage_TopNodes, 'node'),
};
