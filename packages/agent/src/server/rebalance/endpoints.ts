// SPDX-License-Identifier: MPL-2.0
// Rebalance.Plan and Rebalance.Step.

import { type Job, Rebalance_Plan, Rebalance_Step, type RebalanceGroup } from '@serai/api';
import { AppError, runCooperatively } from '#base';
import type { StateReader } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import type { CoreContext } from '../core/context.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../core/query.ts';
import { type GroupPlan, planRebalance } from './plan.ts';
import { startMoves } from './step.ts';

interface Scope {
  readonly Namespace: string;
  readonly JobID: string;
}

/** Returns the RPC endpoints that plan and carry out a rebalancing. */
export function rebalanceEndpoints(context: CoreContext): readonly Endpoint[] {
  const { store, options } = context;
  const planFor = (scope: Scope, guard: AccessGuard): Promise<GroupPlan[]> => {
    const state = store.snapshot();
    return runCooperatively(
      planRebalance(state, { region: options.region, jobs: jobsOf(state, scope, guard) }),
    );
  };
  return [
    endpoint(Rebalance_Plan, async (args, { guard }) => {
      const plan = await planFor(args, guard);
      return { Groups: plan.map((each) => toApi(each, new Set())), ...queryMetaAt(store.index) };
    }),
    endpoint(Rebalance_Step, async (args, { guard }) => {
      const plan = await planFor(args, guard);
      const started = await startMoves(context, plan);
      return { Groups: plan.map((each) => toApi(each, started)), Index: store.index };
    }),
  ];
}

/** Returns the jobs in scope that the caller may read. */
function jobsOf(state: StateReader, scope: Scope, guard: AccessGuard): Iterable<Job> {
  const namespace = namespaceOf(scope);
  guard.require('read-job', namespace);
  if (scope.JobID === '')
    return state.jobs(namespace === '*' ? {} : { namespace }).filter(guard.listFilter('read-job'));
  const job = state.job(namespace, scope.JobID);
  if (!job) throw new AppError('not-found', 'job not found');
  return [job];
}

function toApi(
  { job, group, status, reason, moves }: GroupPlan,
  started: ReadonlySet<string>,
): RebalanceGroup {
  return {
    Namespace: job.Namespace,
    JobID: job.ID,
    Group: group.Name,
    Status: status,
    Reason: reason,
    Moves: moves.map(({ alloc: { ID: AllocID, Name, NodeName: From }, to }) => ({
      AllocID,
      Name,
      From,
      To: to.Name,
      Started: started.has(AllocID),
    })),
  };
}
