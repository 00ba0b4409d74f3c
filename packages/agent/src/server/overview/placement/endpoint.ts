// SPDX-License-Identifier: MPL-2.0
// Job.Placement: why allocations of a job wait, and how many more would fit.

import { type GroupPlacement, Job_Placement } from '@serai/api';
import { AppError, runCooperatively } from '#base';
import { explainCapacity } from '#scheduler';
import type { CoreContext } from '../../core/context.ts';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../../core/query.ts';
import { groupPlacement } from './group-placement.ts';

/** Maximum number of additional allocations that a placement query may test. */
const maxAdditionalAllocs = 1_000;

/** Returns the Job.Placement endpoint, which explains unplaced allocations and reports spare capacity. */
export function placementEndpoint(context: CoreContext): Endpoint {
  return endpoint(Job_Placement, async (args, { guard }) => {
    if (args.More < 0 || args.More > maxAdditionalAllocs)
      throw new AppError('invalid', `more must be a number from 0 to ${maxAdditionalAllocs}`);
    const state = context.store.snapshot();
    const job = state.job(namespaceOf(args), args.JobID);
    if (!job) throw new AppError('not-found', 'job not found');
    const groups = (job.TaskGroups ?? []).filter(({ Name }) => args.Group === '' || Name === args.Group);
    if (groups.length === 0)
      throw new AppError(
        'not-found',
        `job ${JSON.stringify(job.ID)} has no group ${JSON.stringify(args.Group)}`,
      );
    const showsNodes = guard.has('node:read');
    const Groups: GroupPlacement[] = [];
    const deps = {
      random: context.random,
      nowNs: () => context.clock.nowNs(),
      region: context.options.region,
    };
    for (const group of groups) {
      const room = await runCooperatively(explainCapacity({ state, deps, job, group, most: args.More }));
      Groups.push(groupPlacement({ job, group, state }, room, { showsNodes }));
    }
    return { Groups, ...queryMetaAt(state.index) };
  });
}
