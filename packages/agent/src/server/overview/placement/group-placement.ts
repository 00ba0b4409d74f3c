// SPDX-License-Identifier: MPL-2.0
// The API form of a task group's placement analysis.

import type { GroupPlacement, Job, TaskGroup } from '@serai/api';
import { isSystemLike, isTerminal } from '#model';
import type { CapacityReport } from '#scheduler';
import type { StateReader } from '#state';
import { describePlacementFix, explainPlacementFailure, maxSuggestedFixes } from './messages.ts';

/** Maximum number of placement obstacles listed, most frequent first. */
const maxObstacles = 50;

/** Converts the scheduler's capacity analysis of a task group to its API form. */
export function groupPlacement(
  { job, group, state }: { readonly job: Job; readonly group: TaskGroup; readonly state: StateReader },
  room: CapacityReport,
  { showsNodes }: { readonly showsNodes: boolean },
): GroupPlacement {
  const placed = state
    .allocsByJob(job.Namespace, job.ID)
    .filter((alloc) => alloc.TaskGroup === group.Name && !isTerminal(alloc)).length;
  const why = explainPlacementFailure(room);
  return {
    Group: group.Name,
    Count: isSystemLike(job.Type) ? placed + room.room : group.Count,
    Placed: placed,
    Nodes: room.nodes,
    Suitable: room.suitable,
    Room: room.room,
    Datacenters: room.byDatacenter,
    Why: why,
    Changes:
      why === '' || room.waitingFor
        ? null
        : room.ways.slice(0, maxSuggestedFixes).map((way) => describePlacementFix(way, showsNodes)),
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
