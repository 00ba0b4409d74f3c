// SPDX-License-Identifier: MPL-2.0
// Simulates the placements that follow when volumes are moved or restored to a node.

import type { Allocation, Node, TaskGroup } from '@serai/api';
import type { SchedulerDeps } from '../contract.ts';
import { hostRequests, type VolumeUser } from '../feasible/host-volumes.ts';
import { newFleet } from '../fleet/fleet.ts';
import type { StateView } from '../fleet/state-view.ts';
import { Placer } from '../placer.ts';
import { overlayState } from '../state-overlay.ts';

interface VolumeMove {
  readonly deps: Pick<SchedulerDeps, 'random' | 'nowNs' | 'region'>;
  readonly node: Node;
  /** The names of the volumes. */
  readonly arriving: readonly string[];
  /** The allocations that are stopped, and those that must then be placed. */
  readonly stopped: readonly Allocation[];
  readonly users: readonly VolumeUser[];
}

/** Returns why the scheduler would not place all users of some volumes on a node that had them, or undefined if it would. */
export function volumeMoveRefusal(
  state: StateView,
  { deps, node, arriving, stopped, users }: VolumeMove,
): string | undefined {
  // The nodes of the jobs' other allocations count for `distinct_property`.
  const others = users
    .flatMap(({ job }) => state.allocsIncludingPurged(job.Namespace, job.ID))
    .flatMap(({ NodeID }) => state.node(NodeID) ?? []);
  const nodes = new Map<string, Node>(
    others.map((each) => [each.ID, { ...each, SchedulingEligibility: 'ineligible' }]),
  ).set(node.ID, node);
  const view = overlayState(state, {
    nodes: () => nodes.values(),
    node: (id) => nodes.get(id),
    volumeRecords: () => [],
  });
  const fleet = newFleet();
  let placed: [row: number, alloc: Allocation][] = [];
  for (const [job, ofJob] of Map.groupBy(users, (user) => user.job)) {
    const jobAllocs = state.allocsIncludingPurged(job.Namespace, job.ID);
    const placer = new Placer({
      state: view,
      deps: { ...deps, fleet },
      evalId: '',
      namespace: job.Namespace,
      jobAllocs,
      preempts: false,
    });
    for (const [row, alloc] of placed) placer.proposal.place(row, alloc);
    for (const alloc of stopped) placer.proposal.stop(alloc);
    for (const user of ofJob) {
      const outcome = placer.place({ job, group: withoutVolumes(user, arriving), name: user.name, row: {} });
      if (outcome.kind === 'placed') continue;
      const { ConstraintFiltered, DimensionExhausted, QuotaExhausted } = outcome.metric;
      const [reason = 'it cannot run there'] = [
        ...Object.keys(ConstraintFiltered ?? {}),
        ...Object.keys(DimensionExhausted ?? {}).map((dimension) => `${dimension} exhausted`),
        ...(QuotaExhausted ?? []),
      ];
      return `job ${job.ID}: ${reason}`;
    }
    placed = [...placer.proposal.placed()];
  }
  return undefined;
}

function withoutVolumes({ group, name }: VolumeUser, names: readonly string[]): TaskGroup {
  const met = hostRequests(group, name).flatMap(([source, request]) =>
    names.includes(source) ? [request] : [],
  );
  const others = Object.entries(group.Volumes ?? {}).filter(([, request]) => !met.includes(request));
  return { ...group, Volumes: Object.fromEntries(others) };
}
