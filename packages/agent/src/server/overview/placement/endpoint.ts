// SPDX-License-Identifier: MPL-2.0
// Job.Placement: why allocations of a job wait, and how many more would fit.

import { type GroupPlacement, type Job, Job_Placement, type TaskGroup } from '@serai/api';
import { AppError, runCooperatively } from '#base';
import { isSystemLike, isTerminal } from '#model';
import { type CapacityReport, explainCapacity } from '#scheduler';
import type { StateReader } from '#state';
import type { CoreContext } from '../../core/context.ts';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../../core/query.ts';
import { dataAdvice } from './advice.ts';
import { describePlacementFix, explainPlacementFailure, maxSuggestedFixes } from './messages.ts';

/** Maximum number of placement obstacles listed, most frequent first. */
const maxObstacles = 50;

/** Converts the scheduler's capacity analysis of a task group to its API form. */
function groupPlacement(
  { job, group, state }: { readonly job: Job; readonly group: TaskGroup; readonly state: StateReader },
  room: CapacityReport,
  { showsNodes }: { readonly showsNodes: boolean },
): GroupPlacement {
  const placed = state
    .activeAllocsIncludingPurged(job.Namespace, job.ID)
    .filter((alloc) => alloc.TaskGroup === group.Name && !isTerminal(alloc)).length;
  const advice = room.waitingFor ? undefined : dataAdvice({ state, job, group }, room, showsNodes);
  const why = advice?.why ?? explainPlacementFailure(room);
  const changes = advice
    ? [`${advice.next}: ${advice.command}`]
    : room.ways.slice(0, maxSuggestedFixes).map((way) => describePlacementFix(way, showsNodes));
  return {
    Group: group.Name,
    Count: isSystemLike(job.Type) ? placed + room.room : group.Count,
    Placed: placed,
    Nodes: room.nodes,
    Suitable: room.suitable,
    Room: room.room,
    Datacenters: room.byDatacenter,
    Why: why,
    Changes: why === '' || room.waitingFor ? null : changes,
    Obstacles: room.obstacles
      .slice(0, maxObstacles)
      .map(({ kind, text, nodes, only }) => ({ Kind: kind, Text: text, Nodes: nodes, Only: only })),
    Shortages: room.shortages.map(({ name, needed, most, node }) => ({
      Resource: name,
      Needed: needed,
      Most: most,
      NodeID: showsNodes ? node.ID : '',
      NodeName: showsNodes ? node.Name : '',
    })),
  };
}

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
