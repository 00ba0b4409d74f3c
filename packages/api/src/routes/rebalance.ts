// SPDX-License-Identifier: MPL-2.0

import { RebalanceGroup } from '../objects/rebalance.ts';
import { Rebalance_Plan, Rebalance_Step } from '../rpc/rebalance.ts';
import { list } from '../schema.ts';
import { routeGroup } from './declare.ts';
import { forward } from './forward.ts';
import { text } from './query.ts';
import { json } from './route.ts';

const common = {
  path: '/v1/operator/rebalance',
  query: { job: text },
  response: json(list(RebalanceGroup)),
} as const;

/** Without a namespace, it covers all of them, unless it names a job. */
const scopeOf = (namespace: string, JobID = '') => ({
  JobID,
  Namespace: namespace || (JobID === '' ? '*' : 'default'),
});

/** HTTP route declarations for rebalancing. */
export const rebalanceRoutes = routeGroup('rebalance', {
  /** Serai extension: lists the moves that would spread each group evenly. */
  plan: forward({
    ...common,
    by: Rebalance_Plan,
    security: { rate: 'expensive' },
    args: ({ query, namespace }) => scopeOf(namespace, query.job),
    result: (reply) => reply.Groups ?? [],
  }),
  /** Serai extension: starts the moves that are allowed now. Repeat it until no group is `ready` or `moving`. */
  step: forward({
    ...common,
    by: Rebalance_Step,
    security: { rate: 'expensive' },
    args: ({ query, namespace }) => scopeOf(namespace, query.job),
    result: (reply) => reply.Groups ?? [],
  }),
});
