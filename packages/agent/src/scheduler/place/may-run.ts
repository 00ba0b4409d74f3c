// SPDX-License-Identifier: MPL-2.0

import type { Job, Node, TaskGroup } from '@serai/api';
import { jobTargetsNode, nodeRefusal } from '../feasible/group-checks.ts';

/** Returns a test for the nodes that could get an allocation of a group now, regardless of their free resources. */
export function mayRunGroup(job: Job, group: TaskGroup): (node: Node) => boolean {
  const refusal = nodeRefusal(job, group);
  return (node) =>
    node.Status === 'ready' &&
    node.SchedulingEligibility === 'eligible' &&
    jobTargetsNode(job, node) &&
    refusal(node) === undefined;
}
